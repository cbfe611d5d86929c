using OrleansKv.Backups;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the messages for pages of rows, counts and snapshots.</summary>
internal static class PageCodec
{
    public static void Write(ByteWriter to, PeerRequest.Page request)
    {
        ListingCodec.Write(to, request.Keys);
        to.Number(request.Values);
        to.Number(request.Bytes);
        to.Number(request.Snapshot);
        to.Flag(request.WithEntries);
        to.Flag(request.SkipsHistories);
    }

    public static PeerRequest.Page ReadRequest(ref ByteReader from) => new(
        ListingCodec.ReadSelection(ref from), Math.Max(1, ListingCodec.PageLength(from.Number())),
        (int)Math.Clamp(from.Number(), 1, PeerRequest.Page.MaxBytes))
    {
        Snapshot = from.Number(),
        WithEntries = from.Flag(),
        SkipsHistories = from.Flag(),
    };

    public static void Write(ByteWriter to, PeerReply.Page reply)
    {
        to.Number(reply.Epoch);
        ListingCodec.WriteBound(to, reply.End);
        to.Number(reply.HighestRevision);
        to.Flag(reply.IsBusy);
        EntryCodec.Write(to, reply.Reconciled);
        to.Number(reply.Keys.Count);
        foreach (var row in reply.Keys)
        {
            EntryCodec.Write(to, row.Key);
            EntryCodec.Write(to, row.Accepted);
            to.Flag(row.HasValue);
            EntryCodec.WriteOptional(to, row.Entry);
        }
    }

    public static PeerReply.Page ReadReply(ref ByteReader from)
    {
        var epoch = from.Number();
        var end = ListingCodec.ReadBound(ref from);
        var highest = from.Number();
        var isBusy = from.Flag();
        var reconciled = EntryCodec.ReadBallot(ref from);
        var rows = new PageRow[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < rows.Length; i++)
            rows[i] = new(
                EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from), from.Flag(),
                EntryCodec.ReadOptional(ref from));
        return new(epoch, rows, end, highest) { IsBusy = isBusy, Reconciled = reconciled };
    }

    public static void Write(ByteWriter to, PeerRequest.Count request)
    {
        ListingCodec.Write(to, request.Keys);
        to.Number(request.Values);
    }

    public static PeerRequest.Count ReadCountRequest(ref ByteReader from) =>
        new(ListingCodec.ReadSelection(ref from), (int)Math.Clamp(from.Number(), 1, PeerRequest.Count.MaxValues));

    public static void Write(ByteWriter to, PeerReply.Count reply)
    {
        to.UInt32((uint)reply.Values);
        to.UInt64((ulong)(reply.Hash >> 64));
        to.UInt64((ulong)reply.Hash);
        ListingCodec.Write(to, reply.Others);
        ListingCodec.WriteBound(to, reply.Last);
    }

    public static PeerReply.Count ReadCount(ref ByteReader from) =>
        new((int)from.UInt32(), new(from.UInt64(), from.UInt64()), ListingCodec.ReadRows(ref from))
        {
            Last = ListingCodec.ReadBound(ref from),
        };

    public static void Write(ByteWriter to, PeerRequest.Block request)
    {
        ListingCodec.Write(to, request.Keys);
        to.Number(request.Limit);
        to.Number(request.Snapshot);
    }

    public static PeerRequest.Block ReadBlockRequest(ref ByteReader from) =>
        new(ListingCodec.ReadSelection(ref from), Math.Max(1, ListingCodec.PageLength(from.Number())), from.Number());

    public static void Write(ByteWriter to, PeerReply.Block reply)
    {
        to.Number(reply.Epoch);
        to.UInt64((ulong)(reply.Hash >> 64));
        to.UInt64((ulong)reply.Hash);
        ListingCodec.WriteBound(to, reply.End);
        to.Number(reply.HighestRevision);
        to.Flag(reply.IsBusy);
        if (reply.Records is not { } records) return;
        to.Number(records.Pieces.Count());
        foreach (var piece in records.Pieces) to.Bytes(piece.Span);
    }

    public static BackupRecords ReadRecords(ref ByteReader from)
    {
        var records = new BackupRecords();
        try
        {
            for (var left = ListingCodec.PageLength(from.Number()); left > 0; left--)
                records.AddEncoded(from.Bytes(Limits.FrameBytes).ToArray());
        }
        catch (FormatException e)
        {
            throw new CodecException($"The records of a block are damaged: {e.Message}.");
        }
        return records;
    }

    public static PeerReply.Block ReadBlock(ref ByteReader from) =>
        new(from.Number(), new(from.UInt64(), from.UInt64()), ListingCodec.ReadBound(ref from), from.Number())
        {
            IsBusy = from.Flag(),
        };

    public static void Write(ByteWriter to, PeerRequest.Cut request)
    {
        to.Number(request.Id);
        to.UInt32(request.Rest.Bits);
    }

    public static PeerRequest.Cut ReadCut(ref ByteReader from) => new(from.Number(), new(from.UInt32()));

    public static void Write(ByteWriter to, PeerRequest.AlignedCut request)
    {
        to.Number(request.LastChange);
        to.Number(request.Ids.Count);
        foreach (var id in request.Ids) to.Number(id);
    }

    public static PeerRequest.AlignedCut ReadAlignedCut(ref ByteReader from)
    {
        var lastChange = from.Number();
        var ids = new long[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < ids.Length; i++) ids[i] = from.Number();
        return new(lastChange, ids);
    }

    public static PeerReply.Snapshot ReadSnapshot(ref ByteReader from) =>
        new(from.Reason() is { Length: > 0 } problem ? problem : null);
}
