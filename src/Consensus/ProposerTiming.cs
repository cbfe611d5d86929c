namespace OrleansKv.Consensus;

/// <summary>All in milliseconds.</summary>
/// <param name="RoundTimeout">Longest wait for a majority in one round.</param>
/// <param name="MinBackOff">Shortest random back-off after a lost round.</param>
/// <param name="MaxBackOff">Longest random back-off after many lost rounds.</param>
public sealed record ProposerTiming(long RoundTimeout, long MinBackOff, long MaxBackOff)
{
    public static readonly ProposerTiming Default = new(RoundTimeout: 1000, MinBackOff: 1, MaxBackOff: 200);

    /// <summary>The shortest pause before the slot of a lock is read, while operations wait for it.</summary>
    public long LockPoll { get; init; } = 30;

    /// <summary>How long operations wait for an open execution before they abort it.</summary>
    public long LockPatience { get; init; } = 1000;
}
