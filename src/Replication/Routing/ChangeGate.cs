using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Rejects client changes that this node must not begin, and counts the changes in progress. Before a node is removed
/// from the cluster it waits for those changes, because afterward it could not learn their outcomes.
/// </summary>
internal sealed class ChangeGate(
    INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock, PauseDetector pauses,
    Refusals refusals)
{
    /// <summary>Milliseconds between two checks of a condition that the gate waits for.</summary>
    private const int CheckPause = 5;

    private int _count;
    private volatile Drain? _drain;
    private volatile bool _awaitsClear;

    /// <summary>
    /// Whether this node started with an unfinished clear, which could delete a change right after this node has
    /// acknowledged it (rule R166).
    /// </summary>
    internal bool AwaitsClear { get => _awaitsClear; set => _awaitsClear = value; }

    /// <summary>Why no change of any kind may begin now; null if one may. Read after <see cref="Enter"/>.</summary>
    internal Outcome? WriteRefusal => refusals.NotServing is { } outside ? outside
        : pauses.HasResumed ? Refusals.Resumed
        : MustFinishClear ? new($"{replicas.Self} must first finish an interrupted clear.")
        : IsDraining ? new($"{replicas.Self} is being removed from the cluster: use another node.")
        : null;

    internal bool MustFinishClear => AwaitsClear && role.HasVote;

    private bool IsDraining => _drain is var (epoch, until)
        && epoch == terms.ConfigurationEpoch && !clock.IsPast(until);

    internal void Enter() => Interlocked.Increment(ref _count);

    internal void Leave() => Interlocked.Decrement(ref _count);

    /// <summary>
    /// Waits up to one round for an interrupted clear to finish. A node reports that it is ready as soon as it has a
    /// majority, and only then can it finish the clear.
    /// </summary>
    internal async Task WaitForClearAsync(Deadline deadline)
    {
        var end = deadline.NotAfter(clock.RoundEnd);
        while (MustFinishClear && replicas.ReachesMajority && !clock.IsPast(end))
            await clock.PauseAsync(CheckPause, CancellationToken.None);
    }

    /// <summary>
    /// Refuses new writes and waits for those in progress, before this node is removed. The refusal lasts until the
    /// next configuration, or for two round timeouts, in case the node that drives the removal has failed.
    /// </summary>
    /// <returns>A task that completes when no change is in progress, or after one round timeout.</returns>
    internal async Task DrainAsync(long configurationEpoch)
    {
        var end = clock.RoundEnd;
        Interlocked.Exchange(ref _drain, new(configurationEpoch, new(end.Milliseconds + clock.Timing.Round)));
        while (Volatile.Read(ref _count) > 0 && !clock.IsPast(end))
            await clock.PauseAsync(CheckPause, CancellationToken.None);
    }

    private sealed record Drain(long ConfigurationEpoch, Deadline Until);
}
