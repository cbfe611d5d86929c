using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Policies;

/// <summary>
/// This node's cached copy of the history policies (rule R132). The copy is valid under a lease, which is renewed
/// whenever a majority's answers to pings show no newer version. So unchanged policies cost no reads.
/// </summary>
/// <remarks>
/// The node's own row is no substitute, because it may never be chosen. A lease outlasts a change of the voters: it
/// states what was chosen at its start, which stays true.
/// </remarks>
internal sealed class PolicyCopy(ReplicaSet replicas, TimeProvider time)
{
    /// <summary>
    /// How long a confirmed copy may be used, and therefore how long a policy change waits for an unresponsive node.
    /// Not configurable, because all nodes must agree on it.
    /// </summary>
    public static readonly TimeSpan Lease = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private volatile Copy _copy = new(PolicyTable.Empty, time.GetTimestamp(), ConfirmedAt: null);

    /// <summary>The newest policies that are known to be chosen, even if the lease has expired.</summary>
    public PolicyTable Last => _copy.Table;

    /// <summary>For how long this node has known that <see cref="Last"/> is chosen.</summary>
    public TimeSpan KnownFor => time.GetElapsedTime(_copy.LearnedAt);

    /// <summary>The policies, while the lease lasts; null if they must be read again.</summary>
    public PolicyTable? Current => Leased() ?? Renew();

    /// <summary>Whether a replica has reported a newer version, which may be chosen.</summary>
    public bool IsOutdated => replicas.Links.Any(link => link.Policies?.Stored > Last.Version);

    /// <summary>The operations that are waiting for the next read of the policies.</summary>
    public Lanes<Key, Waiter> Waiting { get; } = new();

    /// <summary>Stores chosen policies, and renews the lease. An older version never replaces a newer one.</summary>
    /// <param name="confirmedAt">A timestamp at which no newer version was chosen.</param>
    public void Keep(PolicyTable chosen, long confirmedAt)
    {
        lock (_gate)
        {
            var old = _copy;
            var newest = chosen.Version > old.Table.Version ? new(chosen, time.GetTimestamp(), null) : old;
            _copy = newest with { ConfirmedAt = Math.Max(confirmedAt, old.ConfirmedAt ?? long.MinValue) };
        }
    }

    /// <summary>
    /// Renews the lease from the latest time at which a majority is known to have had no newer policies.
    /// </summary>
    /// <returns><see cref="Current"/>.</returns>
    public PolicyTable? Renew()
    {
        var table = Last;
        var quorum = replicas.Quorum;
        var now = time.GetTimestamp();
        var agreeing = replicas.LinksOf(quorum)
            .Select(link => (link.Node, At: SeenAt(link.Policies, table.Version, quorum, now)))
            .Where(seen => seen.At is not null).OrderByDescending(seen => seen.At);
        var nodes = default(NodeSet);
        foreach (var (node, at) in agreeing)
        {
            if (!quorum.IsMet(nodes = nodes.With(node))) continue;
            Keep(table, at!.Value);
            break;
        }
        return Leased();
    }

    /// <summary>
    /// The timestamp at which a replica was seen without newer policies. A report from another configuration does not
    /// count: it may come from a new disk that does not have all keys yet (rule R75).
    /// </summary>
    /// <returns>Null if the report confirms nothing.</returns>
    private static long? SeenAt(PolicyReport? report, long version, Quorum quorum, long now) =>
        report is null || report.Stored > version ? null
        : report.Ping is not { } ping ? now
        : ping.ConfigurationEpoch == quorum.ConfigurationEpoch ? ping.Timestamp
        : null;

    private PolicyTable? Leased() =>
        _copy is { ConfirmedAt: { } at } copy && time.GetElapsedTime(at) < Lease ? copy.Table : null;

    public sealed class Waiter()
        : TaskCompletionSource<PolicyTable?>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter;

    private sealed record Copy(PolicyTable Table, long LearnedAt, long? ConfirmedAt);
}
