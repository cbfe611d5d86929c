using System.Text.Json;
using System.Text.Json.Serialization;

namespace OrleansKv;

/// <summary>The one form in which a status travels, over HTTP and over Orleans.</summary>
[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ClusterStatus))]
internal sealed partial class StatusJson : JsonSerializerContext;
