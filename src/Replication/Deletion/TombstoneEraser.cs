using OrleansKv.Consensus;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Erases a tombstone on all voters once every voter holds it under the same ballot (rule R28). A majority is not
/// enough: the remaining replica may hold an older value, which would come back.
/// </summary>
internal sealed class TombstoneEraser(ReplicaSet replicas, ITermSource terms, KeyMaintenance store)
{
    /// <summary>Whether tombstones can be erased at present.</summary>
    public bool CanEraseNow => CanErase(replicas.Quorum);

    /// <summary>Whether this node is the voter responsible for the key, so that voters do not interfere.</summary>
    public bool IsResponsible(Key key) =>
        Rendezvous.Owner(key.Text, replicas.Quorum.Members.ToArray()) == replicas.Self;

    /// <summary>
    /// Whether the other voters have caught up to the given change number of this replica. A voter with a full disk is
    /// not asked: it skips values, so it stays behind, and waiting for it would fill the other disks too.
    /// </summary>
    public async Task<bool> HaveVotersExaminedAsync(long change)
    {
        var request = new PeerRequest.Copies([]) { ConfigurationEpoch = terms.ConfigurationEpoch };
        var peers = replicas.Links.Where(link => link.Node != replicas.Self && link.HasRoom);
        var replies = await Task.WhenAll(peers.Select(link => link.AskAsync(request, replicas)));
        return replies.All(reply =>
            reply is PeerReply.Copies copies && copies.Examined.GetValueOrDefault(replicas.Self, change) >= change);
    }

    /// <summary>
    /// Erases a page of tombstones and bare promises. Each request names the row's old ballot, so a key that changes
    /// meanwhile keeps its row (rule R27). Waits for a slow disk even beyond the round timeout.
    /// </summary>
    /// <returns>The tombstones that a voter lacks; null if a voter did not answer.</returns>
    public async Task<List<ChangedKey>?> EraseAsync(List<ChangedKey> page)
    {
        var quorum = replicas.Quorum;
        if (!CanErase(quorum)) return null;
        var links = replicas.LinksOf(quorum);
        var epoch = terms.Epoch;
        var deleted = page.FindAll(row => !row.Accepted.IsNone);
        if (await AskBallotsAsync(quorum, deleted) is not { } voters) return null;

        var agreed = new List<ChangedKey>();
        var lacking = new List<ChangedKey>();
        foreach (var (index, row) in deleted.Index())
        {
            var held = Array.ConvertAll(voters, voter => voter.Held[index].Accepted);
            // An absent row does not count, whatever its floor. Its replica may have missed both the value and the
            // delete, and may still store a late copy of the value.
            var isHeldByAll = held.All(ballot => ballot == row.Accepted);
            if (isHeldByAll) agreed.Add(row);
            // A higher ballot means that the key is in use again, and catch-up replaces the tombstone here.
            else if (held.Max() <= row.Accepted) lacking.Add(row);
        }

        // A bare promise concerns this replica alone (rule R29).
        var ofPromises = page.Where(row => row.Accepted.IsNone).Select(row => EraseAtAsync(links[0], row));
        var ofTombstones = links.SelectMany(link => agreed.Select(row => EraseAtAsync(link, row)));
        var replies = await Task.WhenAll(ofPromises.Concat(ofTombstones));
        return replies.Any(reply => reply.ToReply() is Reply.Unreachable) ? null : lacking;

        Task<PeerReply> EraseAtAsync(IReplicaLink link, ChangedKey row)
        {
            var erase = new Request.Erase(row.Key, ClearEpochs.Of(row.Key, epoch), row.Accepted);
            return link.AskAsync(new PeerRequest.Protocol(erase) { ConfigurationEpoch = quorum.ConfigurationEpoch });
        }
    }

    /// <summary>
    /// Copies a tombstone to the other voters, as catch-up would (rule R31). It is proposed again under a higher ballot
    /// only if a promise blocks it (R32), because a new ballot does not help a voter whose disk is full.
    /// </summary>
    /// <param name="row">This replica's row. Nothing is sent if it is null or a bare promise.</param>
    public async Task SpreadAsync(Key key, Register? row)
    {
        if (row?.Entry is not { } tombstone) return;
        var copy = new Request.Accept(key, tombstone.Epoch, row.Accepted, tombstone);
        var peers = replicas.Links.Where(link => link.Node != replicas.Self);
        var replies = await Task.WhenAll(peers.Select(link => link.AskAsync(copy, replicas)));
        var promises = replies.OfType<Reply.Rejected>().Select(rejected => rejected.Promised).ToList();
        if (promises.Count == 0) return;
        terms.Observe(promises.Max());
        await store.RepairAsync(key);
    }

    /// <summary>
    /// Whether all voters are reachable and filled, and no change of voters is in progress. Canceling a change could
    /// bring back a disk that has missed a tombstone.
    /// </summary>
    private bool CanErase(Quorum quorum) =>
        !quorum.IsJoint && replicas.LinksOf(quorum).All(link => link.IsReachable && !link.IsFilling);

    /// <returns>What each voter has accepted for these keys; null if one did not answer.</returns>
    private async Task<PeerReply.Ballots[]?> AskBallotsAsync(Quorum quorum, List<ChangedKey> rows)
    {
        if (rows.Count == 0) return [];
        var links = replicas.LinksOf(quorum);
        var keys = rows.ConvertAll(row => row.Key);
        var replies = await Task.WhenAll(links.Select(link => link.AskBallotsAsync(keys, quorum)));
        return replies.Contains(null) ? null : [.. replies.OfType<PeerReply.Ballots>()];
    }
}
