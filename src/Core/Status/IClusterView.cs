namespace OrleansKv;

/// <summary>What a node knows about itself and the other nodes.</summary>
internal interface IClusterView
{
    /// <summary>The current status of the cluster, as this node sees it.</summary>
    ClusterStatus Status { get; }

    /// <summary>
    /// Whether the node is ready, as <see cref="Status"/> would report. Must be cheap, because any client may poll it.
    /// </summary>
    bool IsReady => Status.Ready;
}
