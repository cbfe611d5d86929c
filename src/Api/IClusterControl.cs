namespace OrleansKv.Api;

/// <summary>The administrative operations on the cluster, which an operator can request through any node.</summary>
internal interface IClusterControl
{
    /// <summary>Starts replacing a node's former disk with the empty one that the node is now running on.</summary>
    /// <returns>Null if the replacement has started, now or earlier.</returns>
    Task<ControlFailure?> ReplaceDiskAsync(NodeId node);

    /// <summary>Starts to change the voters. Nodes that are added must run with empty disks.</summary>
    /// <returns>Null if the change has started, now or earlier, or is not needed.</returns>
    Task<ControlFailure?> ChangeNodesAsync(IReadOnlyCollection<NodeId> add, IReadOnlyCollection<NodeId> remove) =>
        Task.FromResult<ControlFailure?>(new("This node cannot change the voters."));

    /// <summary>Cancels the change of voters that is in progress, and returns to the previous voters.</summary>
    /// <returns>Null on success, or if no change is in progress.</returns>
    Task<ControlFailure?> CancelChangeAsync() => Task.FromResult<ControlFailure?>(null);

    /// <summary>
    /// Starts comparing all replicas, each of which reads at no more than the given rate. The status of this node shows
    /// the progress and the result.
    /// </summary>
    /// <returns>The reason for a refusal; null if a comparison is now running.</returns>
    string? Verify(long bytesPerSecond);

    /// <summary>
    /// Records that the caller has completed a backup: of its application if it has one, and otherwise of the whole
    /// store.
    /// </summary>
    Task ReportBackupAsync(Caller caller, long keys) => Task.CompletedTask;
}

/// <summary>Why a change of the voters has not started, or is not known to have.</summary>
/// <param name="IsUndecided">Whether the change may still take effect.</param>
internal sealed record ControlFailure(string Reason, bool IsUndecided = false);
