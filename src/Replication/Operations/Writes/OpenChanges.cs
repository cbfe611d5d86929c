namespace OrleansKv.Replication.Operations;

/// <summary>
/// The changes that clients have sent to this node and that have no result yet. A removed node cannot find out what
/// became of them, so it ends them just before its removal, and sends the clients to other nodes meanwhile.
/// </summary>
internal sealed class OpenChanges(ClusterContext cluster)
{
    /// <summary>Milliseconds between two looks at the count.</summary>
    private const int Pause = 5;

    private int _count;
    private volatile Drain? _drain;

    /// <summary>Why no change may begin now; null if one may. To be read after <see cref="Enter"/>.</summary>
    public WriteResult? Refusal =>
        _drain is var (epoch, until) && epoch == cluster.Quorum.ConfigurationEpoch && !cluster.IsPast(until)
            ? new WriteResult.NotApplied($"{cluster.Self} is being removed from the cluster: use another node.")
            : null;

    public void Enter() => Interlocked.Increment(ref _count);

    public void Leave() => Interlocked.Decrement(ref _count);

    /// <summary>
    /// Refuses changes until the next configuration, or for two rounds if none comes: the node that was about to end
    /// the change may have failed.
    /// </summary>
    /// <returns>When no change is open, or after one round.</returns>
    public async Task DrainAsync(long configurationEpoch)
    {
        var end = cluster.RoundEnd;
        Interlocked.Exchange(ref _drain, new(configurationEpoch, new(end.Milliseconds + cluster.Timing.Round)));
        while (Volatile.Read(ref _count) > 0 && !cluster.IsPast(end))
            await cluster.PauseAsync(Pause, CancellationToken.None);
    }

    private sealed record Drain(long ConfigurationEpoch, Deadline Until);
}
