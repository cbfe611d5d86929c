using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Operations.Proposing;
using OrleansKv.Replication.Operations.Reads;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations.Maintenance;

/// <summary>
/// Operations that this node carries out itself, whichever node owns the key: it reads from a majority of the replicas
/// and uses its own proposers.
/// </summary>
public sealed class QuorumOperations
{
    private static readonly ReadResult DiskFailed = new ReadResult.Unavailable("The disk of this node cannot be read.");

    private readonly ClusterContext _cluster;
    private readonly Replica _replica;
    private readonly Clearing _clearing;

    internal QuorumOperations(ClusterContext cluster, Replica replica, LocalProposers proposers) =>
        (_cluster, _replica, _clearing, Proposers, Operations) =
        (cluster, replica, new(cluster), proposers, new(cluster, proposers));

    internal LocalProposers Proposers { get; }

    internal KeyOperations Operations { get; }

    /// <summary>A quorum read, without a disk write; if it proves nothing, a read by proposing.</summary>
    public async Task<ReadResult> ReadAsync(Key key, Deadline deadline) =>
        await ResultAsync(key, await QuorumRead.RunAsync(_cluster, key, deadline), deadline)
        ?? await ReadByProposingAsync(key, deadline);

    /// <summary>What a get shows of a proven entry: it sees through a lock, and expires an overdue value.</summary>
    /// <returns>Null if there is no proof, or the key must be read again.</returns>
    internal async ValueTask<ReadResult?> ResultAsync(Key key, ProvenEntry? read, Deadline deadline)
    {
        if (read?.Entry is { Lock: not null } locked) read = await VisibleAsync(key, locked, deadline);
        return read is null ? null : await Operations.ResultOrExpireAsync(key, read.Entry, deadline);
    }

    private Task<ProvenEntry?> VisibleAsync(Key key, Entry locked, Deadline deadline) =>
        LockResolver.VisibleAsync(_cluster, key, locked, deadline, () =>
            QuorumRead.RunAsync(_cluster, key, deadline));

    /// <summary>Reads by proposing the identity if nothing else is proof.</summary>
    public Task<ReadResult> ReadByProposingAsync(Key key, Deadline deadline) => Operations.ReadAsync(key, deadline);

    /// <summary>What this node's replica holds. It may be stale, or never be chosen.</summary>
    internal ReadResult ReadLocal(Key key) => _cluster.Refusals.NotServing is { } outside
        ? new ReadResult.Unavailable(outside.Reason)
        : _replica.TryRead(_ => KeyOperations.ResultOf(_replica.ReadLocal(key), confirmed: false)) ?? DiskFailed;

    public Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline) =>
        Operations.ChangeAsync(key, change, deadline);

    /// <summary>A step of a transaction, which must get a result even from a proposer that throws.</summary>
    internal async Task<Proposed> StepAsync(Key key, LockStep? step, Deadline deadline)
    {
        try
        {
            return await Operations.StepAsync(key, step, deadline);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return new(new WriteResult.Unknown($"The key's proposer did not answer ({e.GetType().Name})."), null);
        }
    }

    /// <summary>Deletes an overdue value (rule R25).</summary>
    internal Task<WriteResult> ExpireAsync(Key key, Entry overdue) =>
        ChangeAsync(key, KeyOperations.Expiry(_cluster, overdue), _cluster.Clock.Deadline);

    /// <summary>Removes the revisions that the policy of the key no longer allows (rule R134).</summary>
    /// <param name="held">The entry of this replica. Nothing is proposed unless it is due for a trim.</param>
    internal async Task TrimAsync(Key key, Entry held)
    {
        var deadline = _cluster.Clock.Deadline;
        if ((await _cluster.GetPoliciesAsync(deadline))?.RuleOf(key) is not { } policy) return;
        var now = _cluster.StoreTime.Median.Earliest;
        if (HistoryRules.TrimAt(held, policy) <= now)
            await StepAsync(key, new LockStep.Trim(Purges: false, now) { Policy = policy }, deadline);
    }

    /// <summary>Ends a lock that has stayed, although no operation waits for it (rule R100).</summary>
    /// <returns>Whether it is gone.</returns>
    internal Task<bool> EndLockAsync(Key key, KeyLock held, bool mustEnd) =>
        LockResolver.EndLockAsync(_cluster, Proposers, key, held.Execution, mustEnd);

    /// <inheritdoc cref="SystemKeys.Peek"/>
    internal Value? Peek(Key key) => _replica.TryReadRow(key, out var row) ? row?.Entry?.Value : null;

    /// <summary>Reads the epoch that a clear deletes in all its attempts.</summary>
    public Task<WriteResult> BeginClearAsync(Deadline deadline) => _clearing.BeginAsync(deadline);

    /// <param name="revisionFloor">0: the floors of the replicas are left alone.</param>
    /// <param name="epoch">The epoch to clear; null: the highest.</param>
    public Task<WriteResult> ClearAsync(long revisionFloor, Deadline deadline, long? epoch = null) =>
        _cluster.Refusals.NoVote is { } noVote
            ? Task.FromResult<WriteResult>(noVote)
            : _clearing.RunAsync(revisionFloor, epoch, deadline);

    /// <summary>The chosen entry, which may be a tombstone, without a disk write.</summary>
    /// <returns>Null if the answers prove nothing.</returns>
    internal Task<ProvenEntry?> TryReadEntryAsync(Key key) =>
        QuorumRead.RunAsync(_cluster, key, _cluster.Clock.Deadline);

    /// <summary>Reads an entry through a proposer, which proposes the identity if nothing else is proof.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    internal async Task<ProvenEntry?> ReadEntryByProposingAsync(Key key)
    {
        var proposed = await Proposers.ProposeAsync(key, null, _cluster.Clock.Deadline);
        return proposed is { Result: WriteResult.Committed, Entry: { } entry } ? new(entry) : null;
    }

    /// <summary>
    /// Proposes the key's entry again, so that every reachable replica stores it. Uses a new proposer: one that holds
    /// a term would prove the entry by a confirm, and write nothing.
    /// </summary>
    public async Task<bool> RepairAsync(Key key)
    {
        using var proposer = new KeyProposer(key, _cluster);
        return (await proposer.ProposeAsync(null, _cluster.Clock.Deadline)).Result is WriteResult.Committed;
    }

    /// <summary>
    /// Proposes the entry of a key again, without adopting anything from replicas whose copies are known to be wrong
    /// (rule R55). They still store what is proposed.
    /// </summary>
    internal async Task<bool> RepairAsync(Key key, IReadOnlyList<NodeId> disputed)
    {
        ImmutableArray<IReplicaLink> links =
            [.. _cluster.Replicas.Links.Select(link => disputed.Contains(link.Node) ? new DisputedLink(link) : link)];
        using var proposer = new KeyProposer(key, _cluster.With(new FixedLinks(links), _cluster.Terms, _cluster.Node));
        return (await proposer.ProposeAsync(null, _cluster.Clock.Deadline)).Result is WriteResult.Committed;
    }
}
