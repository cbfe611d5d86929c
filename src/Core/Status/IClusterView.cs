namespace OrleansKv;

/// <summary>What a node knows about itself and the other nodes.</summary>
public interface IClusterView
{
    /// <summary>The status as of now.</summary>
    ClusterStatus Status { get; }

    /// <summary>
    /// Whether the node is ready, as in <see cref="Status"/>: anyone may ask this at any time, so it must cost little.
    /// </summary>
    bool IsReady => Status.Ready;
}
