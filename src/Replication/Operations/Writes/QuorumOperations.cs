using System.Collections.Immutable;
using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Operations that this node carries out itself, without grains: it reads from a majority of the replicas and uses
/// its own proposers.
/// </summary>
public sealed class QuorumOperations
{
    private readonly ClusterContext _cluster;
    private readonly Replica _replica;
    private readonly Clearing _clearing;
    private readonly ProposerPool _proposers;
    private readonly KeyOperations _operations;

    internal QuorumOperations(ClusterContext cluster, Replica replica)
    {
        (_cluster, _replica) = (cluster, replica);
        _clearing = new(cluster);
        _proposers = new(cluster, replica);
        _operations = new(cluster, _proposers);
    }

    /// <summary>A quorum read, without a disk write; if it proves nothing, a read by proposing.</summary>
    public Task<ReadResult> ReadAsync(Key key, Deadline deadline) => ReadAsync(key, deadline, ReadByProposingAsync);

    /// <param name="otherwise">Reads with proof if the quorum proves nothing.</param>
    internal async Task<ReadResult> ReadAsync(
        Key key, Deadline deadline, Func<Key, Deadline, Task<ReadResult>> otherwise)
    {
        var read = await QuorumRead.RunAsync(_cluster, key, deadline);
        if (read?.Entry is { Lock: not null } locked) read = await VisibleAsync(key, locked, deadline);
        return read is not null && await _operations.ResultOrExpireAsync(key, read.Entry, deadline) is { } result
            ? result
            : await otherwise(key, deadline);
    }

    private Task<ProvenEntry?> VisibleAsync(Key key, Entry locked, Deadline deadline) =>
        ForeignAttempts.VisibleAsync(_cluster, key, locked, deadline, () =>
            QuorumRead.RunAsync(_cluster, key, deadline));

    /// <summary>The proposers of this node, and the operations on them.</summary>
    internal ProposerPool Proposers => _proposers;

    /// <inheritdoc cref="Proposers"/>
    internal KeyOperations Operations => _operations;

    /// <summary>Reads by proposing the identity if nothing else is proof.</summary>
    public Task<ReadResult> ReadByProposingAsync(Key key, Deadline deadline) => _operations.ReadAsync(key, deadline);

    public Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline) =>
        _operations.ChangeAsync(key, change, deadline);

    /// <inheritdoc cref="SystemKeys.Peek"/>
    internal Value? Peek(Key key) => _replica.TryReadRow(key, out var row) ? row?.Entry?.Value : null;

    /// <summary>Whether this node's replica has no row of the key.</summary>
    internal bool IsNew(Key key) => _replica.TryReadRow(key, out var row) && row is null;

    /// <summary>Whether a new proposer would probably not have to compete with the key's grain.</summary>
    internal bool IsIdle(Key key) => _replica.TryReadRow(key, out var row)
        && (row is null || !_cluster.Parked.MayBeInUse(row.Accepted, _cluster.Self));

    /// <summary>
    /// Proposes without a grain, whose activation would cost more than the change. The proposer resumes a parked term,
    /// and parks its own; if the grain is active and holds the term, the proposer takes it over.
    /// </summary>
    internal async Task<WriteResult> ChangeOnceAsync(Key key, Change change, Deadline deadline)
    {
        using var proposer = new KeyProposer(key, _cluster, _replica);
        return await new KeyOperations(_cluster, proposer).ChangeAsync(key, change, deadline);
    }

    /// <summary>Reads the epoch that a clear deletes in all its attempts.</summary>
    public Task<WriteResult> BeginClearAsync(Deadline deadline) => _clearing.BeginAsync(deadline);

    /// <param name="revisionFloor">0: the floors of the replicas are left alone.</param>
    /// <param name="epoch">The epoch to clear; null: the highest.</param>
    public Task<WriteResult> ClearAsync(long revisionFloor, Deadline deadline, long? epoch = null) =>
        _cluster.NoVote is { } noVote
            ? Task.FromResult<WriteResult>(noVote)
            : _clearing.RunAsync(revisionFloor, epoch, deadline);

    /// <summary>
    /// The recorded result of a change that was sent and not answered, from the chosen entry. Null if it is not
    /// there, which proves nothing.
    /// </summary>
    public async Task<WriteResult.Committed?> FindAsync(Key key, Change change) =>
        (await TryReadEntryAsync(key))?.Entry?.Find(change.Id) is { } applied
        && change.IsRequestOf(applied)
            ? applied.Result
            : null;

    /// <summary><see cref="FindAsync"/>, for at most one round; null if it takes longer.</summary>
    public async Task<WriteResult.Committed?> TryFindAsync(Key key, Change change)
    {
        try
        {
            var limit = TimeSpan.FromMilliseconds(_cluster.Timing.Round);
            return await FindAsync(key, change).WaitAsync(limit, _cluster.Time);
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>The chosen entry, which may be a tombstone, without a disk write.</summary>
    /// <returns>Null if the answers prove nothing.</returns>
    internal Task<ProvenEntry?> TryReadEntryAsync(Key key) => QuorumRead.RunAsync(_cluster, key, _cluster.Deadline);

    /// <summary>The same through a proposer, which proposes the identity if nothing else is proof.</summary>
    /// <returns>Null if no majority answered in time.</returns>
    internal async Task<ProvenEntry?> ReadEntryByProposingAsync(Key key)
    {
        var proposed = await _proposers.ProposeAsync(key, null, _cluster.Deadline);
        return proposed is { Result: WriteResult.Committed, Entry: { } entry } ? new(entry) : null;
    }

    /// <summary>
    /// Proposes the key's entry again, so that every reachable replica stores it. Uses a new proposer: one that holds
    /// a term would prove the entry by a confirm, and write nothing.
    /// </summary>
    public async Task<bool> RepairAsync(Key key)
    {
        using var proposer = new KeyProposer(key, _cluster);
        return (await proposer.ProposeAsync(null, _cluster.Deadline)).Result is WriteResult.Committed;
    }

    /// <summary>
    /// The same, without adopting anything from replicas whose copies are known to be wrong (rule R55). They still
    /// store what is proposed.
    /// </summary>
    internal async Task<bool> RepairAsync(Key key, IReadOnlyList<NodeId> disputed)
    {
        ImmutableArray<IReplicaLink> links =
            [.. _cluster.Links.Select(link => disputed.Contains(link.Node) ? new DisputedLink(link) : link)];
        using var proposer = new KeyProposer(key, _cluster with { Listed = () => links });
        return (await proposer.ProposeAsync(null, _cluster.Deadline)).Result is WriteResult.Committed;
    }
}
