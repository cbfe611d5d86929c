namespace OrleansKv.Replication.Peers;

/// <summary>A voter's versions of the history policies, from its pong or from the local replica (rule R132).</summary>
/// <param name="Stored">The version in its replica, which may not be chosen; 0: none.</param>
internal sealed record PolicyReport(long Stored)
{
    /// <summary>The lowest version of the policies that the peer's writes use.</summary>
    public long Used { get; init; }

    /// <summary>
    /// The ping that this report answered, which bounds its age; null for the local replica, whose report is current.
    /// </summary>
    public SentPing? Ping { get; init; }

    /// <param name="Timestamp">When the ping was sent, on the monotonic clock of this process.</param>
    /// <param name="ConfigurationEpoch">The configuration epoch of the stream that carried the ping.</param>
    public readonly record struct SentPing(long Timestamp, long ConfigurationEpoch);
}
