namespace OrleansKv.Consensus;

/// <summary>The timeouts and pauses of a proposer, in milliseconds.</summary>
/// <param name="RoundTimeout">Longest wait for a majority in one round.</param>
/// <param name="MinBackOff">Shortest random back-off after a lost round.</param>
/// <param name="MaxBackOff">Longest random back-off after many lost rounds.</param>
internal sealed record ProposerTiming(long RoundTimeout, long MinBackOff, long MaxBackOff)
{
    public static readonly ProposerTiming Default = new(RoundTimeout: 1000, MinBackOff: 1, MaxBackOff: 200);

    /// <summary>The shortest pause between two checks whether the transaction that blocks a key is decided.</summary>
    public long LockPoll { get; init; } = 30;

    /// <summary>How long operations wait for an undecided transaction before they abort it.</summary>
    public long LockPatience { get; init; } = 1000;
}
