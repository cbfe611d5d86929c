namespace OrleansKv.Api;

/// <summary>What an operator may ask of the cluster, through any node.</summary>
public interface IClusterControl
{
    /// <summary>Starts to replace the disk of a node by the empty one that it was started with.</summary>
    /// <returns>Why not, for the operator; null when it has started, or had started before.</returns>
    Task<string?> ReplaceDiskAsync(NodeId node);

    /// <summary>Starts to change the voters. Nodes that are added must run with empty disks.</summary>
    /// <returns>Why not, for the operator; null when it has started, had started before, or is not needed.</returns>
    Task<string?> ChangeNodesAsync(IReadOnlyCollection<NodeId> add, IReadOnlyCollection<NodeId> remove) =>
        Task.FromResult<string?>("This node cannot change the voters.");

    /// <summary>Returns to the voters from before the change that is in progress.</summary>
    /// <returns>Why not, for the operator; null also if no change is in progress.</returns>
    Task<string?> CancelChangeAsync() => Task.FromResult<string?>(null);

    /// <summary>
    /// Begins to compare all replicas, which each read at most so many bytes per second. The status of this node shows
    /// the progress and the result.
    /// </summary>
    /// <returns>Why not, for the operator; null when a comparison is in progress.</returns>
    string? Verify(long bytesPerSecond);

    /// <summary>Notes that the caller has completed a backup of its application, or else of the store.</summary>
    Task ReportBackupAsync(Caller caller, long keys) => Task.CompletedTask;
}
