using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv;

/// <summary>
/// The JSON serializer context for the cluster status, which is sent in the same form over HTTP and over Orleans.
/// </summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ClusterStatus))]
internal sealed partial class StatusJson : JsonSerializerContext;
