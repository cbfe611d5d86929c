using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

internal static class ListingCodec
{
    public static void Write(ByteWriter to, KeySelection keys)
    {
        to.Text(keys.Span.From);
        WriteBound(to, keys.Span.To);
        to.Flag(keys.Descending);
        to.Flag(keys.ShowsSystem);
    }

    public static KeySelection ReadSelection(ref ByteReader from) =>
        new(new(from.Text(KeySpan.BoundBytes), ReadBound(ref from)), from.Flag(), from.Flag());

    public static void Write(ByteWriter to, PeerRequest.Rows request)
    {
        Write(to, request.Keys);
        to.Number(request.Values);
    }

    public static PeerRequest.Rows ReadRowsRequest(ref ByteReader from) =>
        new(ReadSelection(ref from), Math.Max(1, PageLength(from.Number())));

    public static void Write(ByteWriter to, IReadOnlyList<Key> keys)
    {
        to.Number(keys.Count);
        foreach (var key in keys) EntryCodec.Write(to, key);
    }

    public static Key[] ReadKeys(ref ByteReader from)
    {
        var keys = new Key[PageLength(from.Number())];
        for (var i = 0; i < keys.Length; i++) keys[i] = EntryCodec.ReadKey(ref from);
        return keys;
    }

    public static void Write(ByteWriter to, PeerReply.Rows reply)
    {
        to.Number(reply.Epoch);
        WriteBound(to, reply.End);
        to.Number(reply.Keys.Count);
        foreach (var row in reply.Keys)
        {
            EntryCodec.Write(to, row.Key);
            to.Flag(row.HasValue);
        }
    }

    public static PeerReply.Rows ReadRows(ref ByteReader from)
    {
        var epoch = from.Number();
        var end = ReadBound(ref from);
        var rows = new ScannedKey[PageLength(from.Number())];
        for (var i = 0; i < rows.Length; i++) rows[i] = new(EntryCodec.ReadKey(ref from), from.Flag());
        return new(epoch, rows, end);
    }

    public static void Write(ByteWriter to, PeerReply.Ballots reply)
    {
        to.Number(reply.Epoch);
        to.Number(reply.Held.Count);
        foreach (var held in reply.Held)
        {
            EntryCodec.Write(to, held.Accepted);
            to.Flag(held.HasValue);
        }
    }

    public static PeerReply.Ballots ReadBallots(ref ByteReader from)
    {
        var epoch = from.Number();
        var held = new HeldBallot[PageLength(from.Number())];
        for (var i = 0; i < held.Length; i++) held[i] = new(EntryCodec.ReadBallot(ref from), from.Flag());
        return new(epoch, held);
    }

    public static void Write(ByteWriter to, PeerReply.Next reply)
    {
        to.Flag(reply.Key is not null);
        if (reply.Key is { } key) EntryCodec.Write(to, key);
    }

    public static PeerReply.Next ReadNext(ref ByteReader from) =>
        new(from.Flag() ? EntryCodec.ReadKey(ref from) : null);

    public static void WriteBound(ByteWriter to, string? bound)
    {
        to.Flag(bound is not null);
        if (bound is not null) to.Text(bound);
    }

    public static string? ReadBound(ref ByteReader from) => from.Flag() ? from.Text(KeySpan.BoundBytes) : null;

    public static int PageLength(long number) => number <= Limits.PageKeys
        ? (int)number
        : throw new CodecException($"A page of {number} keys is too long.");
}
