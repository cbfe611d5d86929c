using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Refuses the changes of clients that this node must not begin, and counts those that have no result yet. A removed
/// node cannot find out what became of them, so it ends them just before its removal.
/// </summary>
public sealed class ChangeGate(ClusterContext cluster)
{
    /// <summary>Milliseconds between two looks at the count.</summary>
    private const int DrainPause = 5;

    /// <summary>Milliseconds between two looks at the feature level.</summary>
    private const int LevelPause = 20;

    /// <summary>A change that was stuck in the queues of a paused node must not be applied after the pause.</summary>
    public static readonly WriteResult.NotApplied Resumed =
        new("This node has just resumed after a pause, and the request may have waited since before it.");

    /// <summary>Older programs would leave such keys out of backups, and store them on a full disk.</summary>
    private static readonly WriteResult NoApplications = new WriteResult.NotApplied(
        "The keys of applications need feature level 2, which begins once all nodes are up and run a program that "
        + "knows it.");

    private static readonly WriteResult NoTransactions = new WriteResult.NotApplied(
        "Transactions need feature level 3, which begins once all nodes are up and run a program that knows it.");

    private static readonly WriteResult NoLargeTransactions = new WriteResult.TooLong(
        $"A transaction may name at most {Limits.TransactionKeys} keys until all nodes run 0.5. Nothing was changed.");

    private int _count;
    private volatile Drain? _drain;

    /// <summary>Why no change of any kind may begin now; null if one may. Read after <see cref="Enter"/>.</summary>
    internal WriteResult? WriteRefusal => cluster.Pauses.HasResumed ? Resumed
        : IsDraining ? new($"{cluster.Self} is being removed from the cluster: use another node.")
        : null;

    private bool IsDraining => _drain is var (epoch, until)
        && epoch == cluster.Terms.ConfigurationEpoch && !cluster.Clock.IsPast(until);

    internal void Enter() => Interlocked.Increment(ref _count);

    internal void Leave() => Interlocked.Decrement(ref _count);

    /// <returns>Null if the change may begin.</returns>
    internal WriteResult? RefusalOf(Key key, Change change)
    {
        if (cluster.Refusals.NotAMember is { } outside) return outside;
        var level = cluster.Node.Level;
        if (key.IsOfApplication && level < FeatureLevel.Applications) return NoApplications;
        if (FeatureLevel.Hides(level, key)) return KeyProposer.NoLegacyKeys;
        return FeatureLevel.Refusal(level, change) ?? WriteRefusal;
    }

    /// <returns>Null if the transaction may begin.</returns>
    internal async ValueTask<WriteResult?> RefusalOfAsync(TransactionPlan plan, CancellationToken cancellation)
    {
        // A new cluster raises its level within moments; with an older program, waiting is of no use.
        for (var until = cluster.Clock.Deadline; cluster.Node.Level < FeatureLevel.Transactions;)
        {
            if (cluster.Clock.IsPast(until) || !cluster.Replicas.Links.All(link => link.TakesPages)) break;
            await Task.Delay(TimeSpan.FromMilliseconds(LevelPause), cluster.Time, cancellation);
        }
        var level = cluster.Node.Level;
        if (plan.Keys.Count > Limits.TransactionKeys && level < FeatureLevel.LargeTransactions)
            return NoLargeTransactions;
        if (level < FeatureLevel.Transactions) return NoTransactions;
        return plan.MayWrite.Count > 0 ? WriteRefusal : null;
    }

    /// <summary>
    /// Refuses changes until the next configuration, or for two rounds if none comes: the node that was about to end
    /// the change may have failed.
    /// </summary>
    /// <returns>When no change is open, or after one round.</returns>
    internal async Task DrainAsync(long configurationEpoch)
    {
        var end = cluster.Clock.RoundEnd;
        Interlocked.Exchange(ref _drain, new(configurationEpoch, new(end.Milliseconds + cluster.Timing.Round)));
        while (Volatile.Read(ref _count) > 0 && !cluster.Clock.IsPast(end))
            await cluster.Clock.PauseAsync(DrainPause, CancellationToken.None);
    }

    private sealed record Drain(long ConfigurationEpoch, Deadline Until);
}
