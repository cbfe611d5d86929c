using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Restores;

/// <summary>
/// Finds the revision floor of a backup: an upper bound for the revisions of all entries chosen so far, even if their
/// keys have since been deleted, erased or cleared. It stores nothing, so it also works on a full disk.
/// </summary>
/// <remarks>
/// For each chosen entry, every majority includes a replica that accepted it. That replica still holds it or a later
/// entry of the key, whose revision is no lower (rule R14), or its floor covers the revision (rule R27). So the maximum
/// over the rows and floors of a majority is enough. This replica knows its own maximum. From a peer, it needs only the
/// floor and the rows that catch-up has not examined (rule R31).
/// </remarks>
internal sealed class RevisionSurvey(INodeState role, ReplicaSet replicas, OperationClock clock, Replica replica)
{
    /// <summary>Entries fetched in parallel; each may have 1 MiB.</summary>
    private const int Parallel = 16;

    /// <summary>Milliseconds before the next try.</summary>
    private const int RetryPause = 100;

    /// <returns>The floor; null if no majority answered within the operation timeout.</returns>
    public async Task<long?> RunAsync(CancellationToken cancellation)
    {
        for (var deadline = clock.Deadline; !clock.IsPast(deadline) && role.HasVote;)
        {
            if (await TryAsync(deadline).WaitAsync(cancellation) is { } highest) return highest;
            await clock.PauseAsync(RetryPause, cancellation);
        }
        return null;
    }

    private async Task<long?> TryAsync(Deadline deadline)
    {
        var quorum = replicas.Quorum;
        var highest = 0L;
        var heard = NodeSet.Of(replicas.Self);
        var peers = replicas.LinksOf(quorum).Skip(1).Where(link => link.IsVoting);
        // A new disk comes last, because all its rows would be read.
        foreach (var peer in peers.OrderBy(link => Examined(link) == 0).ThenBy(replicas.Avoids))
            if (!quorum.IsMet(heard) && await OfPeerAsync(peer, quorum.ConfigurationEpoch, deadline) is { } revision)
            {
                highest = Math.Max(highest, revision);
                heard = heard.With(peer.Node);
            }
        // Read the local maximum last, so that it covers the peers' rows that were skipped as already present here.
        return quorum.IsMet(heard) && replica.Store.HighestRevision is { } own ? Math.Max(highest, own) : null;
    }

    /// <summary>
    /// Finds the highest revision that a peer knows and this replica may lack. The peer must have erased its cleared
    /// rows, which cannot be read. Its floor is read last, so that it covers any rows erased in the meantime.
    /// </summary>
    private async Task<long?> OfPeerAsync(IReplicaLink peer, long configuration, Deadline deadline)
    {
        var store = replica.Store;
        var since = Examined(peer);
        if (await PointAsync(peer) is not { HasErasedCleared: true } before || before.Epoch < store.State.Epoch)
            return null;
        for (var highest = 0L; !clock.IsPast(deadline);)
        {
            var ask = new PeerRequest.Changes(since, Limits.PageKeys) { ConfigurationEpoch = configuration };
            if (await peer.AskAsync(ask, replicas) is not PeerReply.Changes(var page)) return null;
            foreach (var chunk in page.Where(changed => IsMissing(changed, before.Epoch)).Chunk(Parallel))
            {
                var revisions = await Task.WhenAll(chunk.Select(row => RevisionAsync(peer, row.Key, before.Epoch)));
                if (revisions.Contains(null) || clock.IsPast(deadline)) return null;
                highest = Math.Max(highest, revisions.Max() ?? 0);
            }
            // Continue until a page is not full, because a key that changes meanwhile moves to the end.
            if (page.Count == Limits.PageKeys) since = page[^1].Change;
            else if (await PointAsync(peer) is not { } after || after.Epoch != before.Epoch) return null;
            else return Math.Max(highest, after.Revision);
        }
        return null;
    }

    private long Examined(IReplicaLink peer) =>
        replica.Store.Progress(peer.Node, replica.Store.Configuration?.DiskOf(peer.Node) ?? Guid.Empty);

    private bool IsMissing(ChangedKey changed, long clearEpoch)
    {
        if (changed.Accepted.IsNone || !changed.Key.IsBackedUp()) return false;
        var epoch = ClearEpochs.Of(changed.Key, clearEpoch);
        return !(replica.TryReadRow(changed.Key, out var row) && row?.Entry?.Epoch == epoch
            && row.Accepted >= changed.Accepted);
    }

    private async Task<long?> RevisionAsync(IReplicaLink peer, Key key, long clearEpoch) =>
        await peer.AskAsync(new Request.Read(key, ClearEpochs.Of(key, clearEpoch), Ballot.None), replicas)
            is Reply.ReadAnswer answer
            ? answer.Entry?.HighestRevision ?? 0
            : null;

    private async Task<PeerReply.CopyPoint?> PointAsync(IReplicaLink peer) =>
        await peer.AskAsync(PeerRequest.AskCopyPoint.Instance, replicas) as PeerReply.CopyPoint;
}
