using System.Text.Json;

namespace OrleansKv.Grains;

/// <summary>
/// The Orleans serialization surrogate for a cluster's status. The status needs one because Core, which defines it,
/// does not reference Orleans.
/// </summary>
[GenerateSerializer, Alias("OrleansKv.Status")]
internal struct ClusterStatusSurrogate
{
    /// <summary>The whole status. The ids 0 to 7 are reserved, because clients of 1.0 still read them.</summary>
    [Id(8)] public string? Json { get; set; }
}

[RegisterConverter]
internal sealed class ClusterStatusConverter : IConverter<ClusterStatus, ClusterStatusSurrogate>
{
    public ClusterStatus ConvertFromSurrogate(in ClusterStatusSurrogate surrogate) => JsonSerializer.Deserialize(
        surrogate.Json ?? throw new NotSupportedException("The node runs a release before 2.0: upgrade it."),
        StatusJson.Default.ClusterStatus)!;

    public ClusterStatusSurrogate ConvertToSurrogate(in ClusterStatus value) =>
        new() { Json = JsonSerializer.Serialize(value, StatusJson.Default.ClusterStatus) };
}
