using System.Buffers.Binary;
using System.Security.Cryptography;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// The reads with which a replica answers peers that catch up from it, or that hand the keys over to new voters.
/// </summary>
internal static class HandoverScan
{
    /// <summary>The size at which an answer stops taking entries, so that it fits in a frame.</summary>
    private const int EntryBytes = 1024 * 1024;

    /// <summary>
    /// The most bytes to scan for an answer that carries no entries, so that it arrives before the round times out.
    /// </summary>
    private const int ReadBytes = 4 * EntryBytes;

    /// <summary>Reads the accepted ballot and entry of each key, in order, until the answer is full.</summary>
    public static PeerReply.Entries Entries(IAcceptorStore store, IReadOnlyList<Key> keys)
    {
        var held = new List<Reply.ReadAnswer>(keys.Count);
        var bytes = 0;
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
    /// The highest ballot and revision that this replica has stored or promised, including erased rows and promises
    /// that cover many keys (rule R74).
    /// </summary>
    public static PeerReply Highest(IAcceptorStore store)
    {
        if (store.HighestOfAll is not { } rows) return new PeerReply.Unreachable("The rows are still being counted.");
        var state = store.State; // last: a row that was erased meanwhile is in the floor
        Ballot[] ballots = [rows.Ballot, state.Floor.Ballot, state.Shares.Highest, state.Seal];
        return new PeerReply.Highest(new(ballots.Max(), Math.Max(rows.Revision, state.Floor.Revision)));
    }

    /// <summary>
    /// Reads a page of keys with their accepted ballots. Unlike a listing, it includes deleted keys and system keys
    /// (rule R75).
    /// </summary>
    public static PeerReply.HandedOver Page(IAcceptorStore store, PeerRequest.HandOver request)
    {
        var held = new List<(Key, Ballot)>();
        var last = VisitAccepted(store, request.After, request.Limit, head =>
        {
            if (head.Epoch >= head.EpochOfKey(request.Seal.Epoch)) held.Add((head.Key, head.Accepted));
        });
        return new(held, last);
    }

    /// <summary>
    /// Hashes the keys, accepted ballots and clear epochs of a range, so that replicas can compare it without sending
    /// rows (rules R75, R117 and R129).
    /// </summary>
    public static PeerReply.Heads Heads(IAcceptorStore store, PeerRequest.Heads request)
    {
        const int Piece = 8 * 1024;
        var change = store.LastChange;
        var bytes = new ByteWriter(2 * Piece);
        var rows = 0;
        if (request.MayCoverAll && store.TryGetAllHeads() is { } all)
            return new(new(all, Rows: 0, Last: null), change, store.IsMostlySorted);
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
        return new(new(hash, rows, last), change, store.IsMostlySorted);
    }

    /// <summary>
    /// Reads the next page of entries in key order, encoded as the accepts that store them at another replica (rule
    /// R117).
    /// </summary>
    public static PeerReply.Copied Copy(IAcceptorStore store, PeerRequest.Copy request)
    {
        var held = new EncodedAccepts();
        var epoch = store.State.Epoch;
        var rows = 0;
        var bytes = 0;
        string? last = null;
        store.VisitRecords(KeySpan.AllAfter(request.After), row =>
        {
            if (!row.Accepted.IsNone && row.Epoch >= row.EpochOfKey(epoch)) held.Add(row);
            bytes += row.Name.Length + row.Bytes;
            if (++rows == request.Limit || bytes >= EntryBytes) last = row.Key.Text;
            return last is null;
        });
        return new(held, last);
    }

    /// <summary>
    /// Visits the next page of rows that have an accepted entry. Rows with only a promise are counted separately, so
    /// replicas with the same entries stop at the same key, unless one has many such rows.
    /// </summary>
    /// <returns>The last key of the page; null if the scan reached the end of the store.</returns>
    public static string? VisitAccepted(IAcceptorStore store, string? after, int limit, Action<RecordView> take)
    {
        var accepted = 0;
        var promised = 0;
        var bytes = 0;
        string? last = null;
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
