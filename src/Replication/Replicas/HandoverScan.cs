using System.Buffers.Binary;
using System.Security.Cryptography;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>What one replica contributes to the filling of a new disk, and to a handover.</summary>
internal static class HandoverScan
{
    /// <summary>An answer ends with the entry that passes it, so it fits in a frame.</summary>
    private const int EntryBytes = 1024 * 1024;

    /// <summary>Bytes of entries that are read for an answer without them, so that it comes within a round.</summary>
    private const int ReadBytes = 4 * EntryBytes;

    /// <summary>What reads of the first keys would answer.</summary>
    public static PeerReply.Entries Entries(IAcceptorStore store, IReadOnlyList<Key> keys)
    {
        var (held, bytes) = (new List<Reply.ReadAnswer>(keys.Count), 0);
        foreach (var key in keys.TakeWhile(_ => bytes < EntryBytes))
        {
            var row = store.ReadOnce(key);
            var isCurrent = row?.Entry?.Epoch >= ClearEpochs.Of(key, store.State.Epoch);
            held.Add(isCurrent ? new(row!.Accepted, row.Entry) : new(Ballot.None, null));
            bytes += held[^1].Entry?.Bytes ?? 0;
        }
        return new(held);
    }

    /// <summary>
    /// The highest ballot and revision among all rows, the floor, the share promises and the seal (rule R74).
    /// </summary>
    public static PeerReply Highest(IAcceptorStore store)
    {
        if (store.HighestOfAll is not { } rows) return new PeerReply.Unreachable("The rows are still being counted.");
        var state = store.State; // last: a row that was erased meanwhile is in the floor
        Ballot[] ballots = [rows.Ballot, state.Floor.Ballot, state.Shares.Highest, state.Seal];
        return new PeerReply.Highest(new(ballots.Max(), Math.Max(rows.Revision, state.Floor.Revision)));
    }

    /// <summary>Unlike a listing, with deleted keys and system keys (rule R75).</summary>
    public static PeerReply.HandedOver Page(IAcceptorStore store, PeerRequest.HandOver request)
    {
        var held = new List<(Key, Ballot)>();
        var last = VisitAccepted(store, request.After, request.Limit, head =>
        {
            if (head.Epoch >= head.EpochOfKey(request.Seal.Epoch)) held.Add((head.Key, head.Accepted));
        });
        return new(held, last);
    }

    /// <summary>Rules R75, R117 and R129.</summary>
    public static PeerReply.Heads Heads(IAcceptorStore store, PeerRequest.Heads request)
    {
        const int Piece = 8 * 1024;
        var (change, bytes, rows) = (store.LastChange, new ByteWriter(2 * Piece), 0);
        if (request.MayCoverAll && store.TryGetAllHeads() is { } all)
            return new(new(all, Rows: 0, Last: null), change, store.IsMostlySorted, store.Level);
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var last = VisitAccepted(store, request.After, request.Limit, head =>
        {
            rows++;
            bytes.Bytes(head.Name);
            EntryCodec.Write(bytes, head.Accepted);
            bytes.Number(head.Epoch);
            if (bytes.Length < Piece) return;
            digest.AppendData(bytes.Written);
            bytes.Clear();
        });
        digest.AppendData(bytes.Written);
        var hash = BinaryPrimitives.ReadUInt128LittleEndian(digest.GetHashAndReset());
        return new(new(hash, rows, last), change, store.IsMostlySorted, store.Level);
    }

    /// <summary>What reads of the next keys would answer, as the accepts that store it (rule R117).</summary>
    public static PeerReply.Copied Copy(IAcceptorStore store, PeerRequest.Copy request)
    {
        var (held, epoch) = (new EncodedAccepts(), store.State.Epoch);
        var (rows, bytes, last) = (0, 0, (string?)null);
        store.VisitRecords(KeySpan.AllAfter(request.After), row =>
        {
            if (!row.Accepted.IsNone && row.Epoch >= row.EpochOfKey(epoch)) held.Add(row);
            bytes += row.Name.Length + row.Bytes;
            if (++rows == request.Limit || bytes >= EntryBytes) last = row.Key.Text;
            return last is null;
        });
        return new(held, last);
    }

    /// <summary>Replicas with the same entries stop at the same key, unless one has many bare promises.</summary>
    /// <returns>The last key that was covered; null: all were.</returns>
    public static string? VisitAccepted(IAcceptorStore store, string? after, int limit, Action<RecordView> take)
    {
        var (accepted, promised, bytes, last) = (0, 0, 0, (string?)null);
        store.VisitRecords(KeySpan.AllAfter(after), head =>
        {
            if (!head.Accepted.IsNone) take(head);
            var rows = head.Accepted.IsNone ? ++promised : ++accepted;
            if (rows == limit || (bytes += head.Bytes) >= ReadBytes) last = head.Key.Text;
            return last is null;
        });
        return last;
    }
}
