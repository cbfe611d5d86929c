using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the messages that compare replicas.</summary>
internal static class ComparisonCodec
{
    public static void Write(ByteWriter to, PeerRequest.Digest request)
    {
        to.Text(request.After ?? "");
        to.Text(request.UpTo ?? "");
    }

    public static PeerRequest.Digest ReadDigestRequest(ref ByteReader from) =>
        new(ReadBound(ref from), ReadBound(ref from));

    public static void Write(ByteWriter to, PeerReply.Digest reply)
    {
        to.Number(reply.Epoch);
        to.Text(reply.Range.End ?? "");
        to.Number(reply.Range.Keys);
        to.UInt64(reply.Range.Hash);
        to.Number(reply.Range.Bytes);
    }

    public static PeerReply.Digest ReadDigest(ref ByteReader from)
    {
        var epoch = from.Number();
        var end = ReadBound(ref from);
        var keys = ListingCodec.PageLength(from.Number());
        return new(epoch, new(end, keys, from.UInt64(), from.Number()));
    }

    public static void Write(ByteWriter to, PeerReply.Copies reply)
    {
        to.Number(reply.Epoch);
        to.Number(reply.Examined.Count);
        foreach (var (node, change) in reply.Examined)
        {
            to.Node(node);
            to.Number(change);
        }
        to.Number(reply.Held.Count);
        foreach (var copy in reply.Held)
        {
            to.Number(copy.Change);
            to.Number(copy.Epoch);
            EntryCodec.Write(to, copy.Accepted);
            to.Flag(copy.HasValue);
            to.UInt64(copy.Hash);
        }
    }

    public static PeerReply.Copies ReadCopies(ref ByteReader from)
    {
        var epoch = from.Number();
        var examined = new Dictionary<NodeId, long>();
        for (var left = ListingCodec.PageLength(from.Number()); left > 0; left--) examined[from.Node()] = from.Number();
        var held = new StoredCopy[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < held.Length; i++)
            held[i] = new(from.Number(), from.Number(), EntryCodec.ReadBallot(ref from), from.Flag(), from.UInt64());
        return new(epoch, examined, held);
    }

    /// <summary>Reads an optional key. An empty string stands for null, since keys are never empty.</summary>
    private static string? ReadBound(ref ByteReader from) =>
        from.Text(Limits.KeyBytes) is { Length: > 0 } key ? key : null;
}
