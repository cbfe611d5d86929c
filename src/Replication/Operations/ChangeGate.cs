using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Refuses clients' changes that this node must not begin, and counts the changes in progress. A node waits for those
/// before it is removed from the cluster, because afterward it could not learn their outcomes.
/// </summary>
public sealed class ChangeGate(ClusterContext cluster)
{
    /// <summary>Milliseconds between two checks of a condition that the gate waits for.</summary>
    private const int CheckPause = 5;

    private int _count;
    private volatile Drain? _drain;
    private volatile bool _awaitsClear;

    /// <summary>
    /// Whether this node has started with a clear that is not installed. A change that it acknowledged now could be
    /// deleted a moment later (rule R166).
    /// </summary>
    internal bool AwaitsClear { get => _awaitsClear; set => _awaitsClear = value; }

    /// <summary>Why no change of any kind may begin now; null if one may. Read after <see cref="Enter"/>.</summary>
    internal WriteResult? WriteRefusal => cluster.Refusals.NotServing is { } outside ? outside
        : cluster.Pauses.HasResumed ? Refusals.Resumed
        : MustFinishClear ? new($"{cluster.Self} must first finish an interrupted clear.")
        : IsDraining ? new($"{cluster.Self} is being removed from the cluster: use another node.")
        : null;

    private bool MustFinishClear => AwaitsClear && cluster.Node.HasVote;

    private bool IsDraining => _drain is var (epoch, until)
        && epoch == cluster.Terms.ConfigurationEpoch && !cluster.Clock.IsPast(until);

    internal void Enter() => Interlocked.Increment(ref _count);

    internal void Leave() => Interlocked.Decrement(ref _count);

    /// <summary>
    /// Returns <see cref="WriteRefusal"/>, after waiting up to one round for an interrupted clear to finish. A node
    /// reports that it is ready as soon as it has a majority, and only then can it finish the clear.
    /// </summary>
    internal async ValueTask<WriteResult?> CheckAsync(Deadline deadline)
    {
        if (!MustFinishClear) return WriteRefusal;
        var end = deadline.NotAfter(cluster.Clock.RoundEnd);
        while (MustFinishClear && cluster.Replicas.ReachesMajority && !cluster.Clock.IsPast(end))
            await cluster.Clock.PauseAsync(CheckPause, CancellationToken.None);
        return WriteRefusal ?? (cluster.Clock.IsPast(deadline) ? Refusals.TooLate : null);
    }

    /// <summary>
    /// Refuses new writes and waits for those in progress, before this node is removed. The refusal lasts until the
    /// next configuration, or for two round timeouts, in case the node that drives the removal has failed.
    /// </summary>
    /// <returns>When no change is open, or after one round.</returns>
    internal async Task DrainAsync(long configurationEpoch)
    {
        var end = cluster.Clock.RoundEnd;
        Interlocked.Exchange(ref _drain, new(configurationEpoch, new(end.Milliseconds + cluster.Timing.Round)));
        while (Volatile.Read(ref _count) > 0 && !cluster.Clock.IsPast(end))
            await cluster.Clock.PauseAsync(CheckPause, CancellationToken.None);
    }

    private sealed record Drain(long ConfigurationEpoch, Deadline Until);
}
