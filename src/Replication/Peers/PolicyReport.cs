namespace OrleansKv.Replication.Peers;

/// <summary>
/// What a voter has of the history policies, as its pong or this node's own replica shows (rule R132).
/// </summary>
/// <param name="Stored">The version in its replica, which may not be chosen; 0: none.</param>
public sealed record PolicyReport(long Stored)
{
    /// <summary>The version that the changes of a peer use at least.</summary>
    public long Used { get; init; }

    /// <summary>The ping that a peer answered with it; null: it holds now.</summary>
    public SentPing? Ping { get; init; }

    /// <param name="Timestamp">On the monotonic clock of this process.</param>
    /// <param name="ConfigurationEpoch">That of its stream.</param>
    public readonly record struct SentPing(long Timestamp, long ConfigurationEpoch);
}
