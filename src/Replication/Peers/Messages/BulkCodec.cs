using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the messages of bulk writes. Each is a count, followed by that many items.</summary>
internal static class BulkCodec
{
    private delegate T Reader<out T>(ref ByteReader from);

    public static void Write(ByteWriter to, PeerRequest.Accepts request) =>
        WriteAll(to, request.All, RequestCodec.Write);

    public static PeerRequest.Accepts ReadAccepts(ref ByteReader from) => new(ReadAll(
        ref from,
        (ref one) => RequestCodec.Read(ref one) as Request.Accept ?? throw new CodecException("Not an accept.")));

    public static void Write(ByteWriter to, PeerReply.Accepts reply) => WriteAll(to, reply.All, ReplyCodec.Write);

    public static PeerReply.Accepts ReadReplies(ref ByteReader from) => new(ReadAll(ref from, ReplyCodec.Read));

    public static void Write(ByteWriter to, PeerRequest.ForwardMany request)
    {
        to.Number(request.Deadline);
        WriteAll(to, request.All, (to, one) =>
        {
            EntryCodec.Write(to, one.Key);
            ChangeCodec.Write(to, one.Dispatch);
        });
    }

    public static PeerRequest.ForwardMany ReadForwarded(ref ByteReader from)
    {
        var deadline = from.Number();
        return new(ReadAll(ref from, ReadDispatch), deadline);
    }

    public static void Write(ByteWriter to, PeerReply.WrittenMany reply) => WriteAll(to, reply.All, (to, outcome) =>
    {
        to.Flag(outcome is not null);
        if (outcome is not null) OutcomeCodec.Write(to, outcome);
    });

    public static PeerReply.WrittenMany ReadOutcomes(ref ByteReader from) =>
        new(ReadAll(ref from, (ref one) => one.Flag() ? OutcomeCodec.ReadWrite(ref one) : null));

    private static (Key, Dispatch) ReadDispatch(ref ByteReader from) => (
        EntryCodec.ReadKey(ref from),
        ChangeCodec.Read(ref from) as Dispatch ?? throw new CodecException("Not a change."));

    private static void WriteAll<T>(ByteWriter to, IReadOnlyList<T> all, Action<ByteWriter, T> write)
    {
        to.Number(all.Count);
        foreach (var one in all) write(to, one);
    }

    private static T[] ReadAll<T>(ref ByteReader from, Reader<T> read)
    {
        var all = new T[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < all.Length; i++) all[i] = read(ref from);
        return all;
    }
}
