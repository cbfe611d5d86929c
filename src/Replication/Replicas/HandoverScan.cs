using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>What one replica contributes to the filling of a new disk, and to a handover.</summary>
internal static class HandoverScan
{
    /// <summary>An answer ends with the entry that passes it, so it fits in a frame.</summary>
    private const int EntryBytes = 1024 * 1024;

    /// <summary>What reads of the first keys would answer.</summary>
    public static PeerReply.Entries Entries(IAcceptorStore store, IReadOnlyList<Key> keys)
    {
        var (held, bytes) = (new List<Reply.ReadAnswer>(keys.Count), 0);
        foreach (var key in keys.TakeWhile(_ => bytes < EntryBytes))
        {
            var row = store.Read(key);
            var isCurrent = row?.Entry?.Epoch >= ClearEpochs.Of(key, store.State.Epoch);
            held.Add(isCurrent ? new(row!.Accepted, row.Entry) : new(Ballot.None, null));
            bytes += held[^1].Entry?.Bytes ?? 0;
        }
        return new(held);
    }

    /// <summary>Of all rows, the floor, the share promises and the seal (rule R74).</summary>
    public static PeerReply Highest(IAcceptorStore store)
    {
        if (store.HighestOfAll is not { } rows) return new PeerReply.Unreachable("The rows are still being counted.");
        var state = store.State; // last: a row that was erased meanwhile is in the floor
        Ballot[] ballots = [rows.Ballot, state.Floor.Ballot, state.Shares.Highest, state.Seal];
        return new PeerReply.Highest(new(ballots.Max(), Math.Max(rows.Revision, state.Floor.Revision)));
    }

    /// <summary>Unlike a listing, with deleted keys and system keys (rule R75).</summary>
    public static PeerReply Page(IAcceptorStore store, PeerRequest.HandOver request)
    {
        var heads = store.Heads(request.After, request.Limit);
        var epoch = store.State.Epoch; // last: rows may be missing because of a clear that came meanwhile
        if (epoch > request.Seal.Epoch) return PeerReply.From(new Reply.StaleEpoch(epoch));
        var held = heads.Where(head => !head.Accepted.IsNone && head.Epoch >= ClearEpochs.Of(head.Key, epoch));
        return new PeerReply.HandedOver(
            [.. held.Select(head => (head.Key, head.Accepted))],
            heads.Count < request.Limit ? null : heads[^1].Key.Text);
    }
}
