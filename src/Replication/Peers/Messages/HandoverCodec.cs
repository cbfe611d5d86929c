using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Replication.Peers;

/// <summary>Encodes and decodes the messages that change the voters and fill new disks.</summary>
internal static class HandoverCodec
{
    public static void Write(ByteWriter to, PeerReply.Entries reply)
    {
        to.Number(reply.Held.Count);
        foreach (var held in reply.Held)
        {
            EntryCodec.Write(to, held.Accepted);
            if (held.Entry is { } entry) EntryCodec.Write(to, entry);
        }
    }

    public static PeerReply.Entries ReadEntries(ref ByteReader from)
    {
        var held = new Reply.ReadAnswer[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < held.Length; i++)
        {
            var accepted = EntryCodec.ReadBallot(ref from);
            held[i] = new(accepted, accepted.IsNone ? null : EntryCodec.Read(ref from));
        }
        return new(held);
    }

    public static void Write(ByteWriter to, Floor floor)
    {
        EntryCodec.Write(to, floor.Ballot);
        to.Number(floor.Revision);
    }

    public static Floor ReadFloor(ref ByteReader from) => new(EntryCodec.ReadBallot(ref from), from.Number());

    public static void Write(ByteWriter to, PeerRequest.HandOver request)
    {
        RequestCodec.WriteSeal(to, request.Seal);
        to.Text(request.After ?? "");
        to.Number(request.Limit);
    }

    public static PeerRequest.HandOver ReadHandOver(ref ByteReader from) =>
        new(RequestCodec.ReadSeal(ref from), ReadKey(ref from),
            Math.Max(1, ListingCodec.PageLength(from.Number())));

    public static void Write(ByteWriter to, PeerReply.HandedOver reply)
    {
        to.Number(reply.Held.Count);
        foreach (var (key, accepted) in reply.Held)
        {
            EntryCodec.Write(to, key);
            EntryCodec.Write(to, accepted);
        }
        to.Text(reply.Last ?? "");
    }

    public static PeerReply.HandedOver ReadHandedOver(ref ByteReader from)
    {
        var held = new (Key, Ballot)[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < held.Length; i++) held[i] = (EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from));
        return new(held, ReadKey(ref from));
    }

    public static void Write(ByteWriter to, PeerRequest.Heads request)
    {
        to.Text(request.After ?? "");
        to.Number(request.Limit);
        to.Flag(request.Seal is not null);
        if (request.Seal is { } seal) RequestCodec.WriteSeal(to, seal);
    }

    public static PeerRequest.Heads ReadHeadsRequest(ref ByteReader from) => new(
        ReadKey(ref from), (int)Math.Clamp(from.Number(), 1, PeerRequest.Heads.Pages * Limits.PageKeys),
        from.Flag() ? RequestCodec.ReadSeal(ref from) : null);

    public static void Write(ByteWriter to, PeerReply.Heads reply)
    {
        to.UInt64((ulong)(reply.Of.Hash >> 64));
        to.UInt64((ulong)reply.Of.Hash);
        to.UInt32((uint)reply.Of.Rows);
        to.Text(reply.Of.Last ?? "");
        to.Number(reply.LastChange);
        to.Flag(reply.IsSorted);
    }

    public static PeerReply.Heads ReadHeads(ref ByteReader from) => new(
        new(new(from.UInt64(), from.UInt64()), (int)from.UInt32(), ReadKey(ref from)), from.Number(), from.Flag());

    public static void Write(ByteWriter to, PeerRequest.Copy request)
    {
        to.Text(request.After ?? "");
        to.Number(request.Limit);
    }

    public static PeerRequest.Copy ReadCopy(ref ByteReader from) =>
        new(ReadKey(ref from), Math.Max(1, ListingCodec.PageLength(from.Number())));

    public static void Write(ByteWriter to, PeerReply.Copied reply)
    {
        to.Number(reply.Held.Count);
        if (reply.Held is EncodedAccepts encoded) encoded.Write(to);
        else
            foreach (var held in reply.Held)
            {
                EntryCodec.Write(to, held.Key);
                EntryCodec.Write(to, held.Ballot);
                EntryCodec.Write(to, held.Entry);
            }
        to.Text(reply.Last ?? "");
    }

    public static PeerReply.Copied ReadCopied(ref ByteReader from)
    {
        var held = new Request.Accept[ListingCodec.PageLength(from.Number())];
        for (var i = 0; i < held.Length; i++) held[i] = EncodedAccepts.ReadOne(ref from);
        return new(held, ReadKey(ref from));
    }

    public static void Write(ByteWriter to, PeerRequest.ChangeVoters request)
    {
        to.Flag(request.Change is not null);
        if (request.Change is not { } change) return;
        to.UInt32(change.Add.Bits);
        to.UInt32(change.Remove.Bits);
        to.UInt32(change.Replace.Bits);
    }

    public static PeerRequest.ChangeVoters ReadChange(ref ByteReader from) =>
        new(from.Flag() ? new VoterChange(ReadNodes(ref from), ReadNodes(ref from), ReadNodes(ref from)) : null);

    public static void Write(ByteWriter to, VoterChangeResult result)
    {
        to.UInt32(result.Voters.Bits);
        to.Flag(result.IsDone);
        to.Reason(result.Refusal ?? "");
        to.Flag(result.IsTransient);
        to.Flag(result.IsUndecided);
    }

    public static VoterChangeResult ReadResult(ref ByteReader from)
    {
        var (voters, isDone, refusal) = (ReadNodes(ref from), from.Flag(), from.Reason());
        return new(voters, isDone, refusal is "" ? null : refusal, from.Flag(), from.Flag());
    }

    private static NodeSet ReadNodes(ref ByteReader from) =>
        new NodeSet(from.UInt32()) is var nodes && (nodes - NodeSet.First(NodeId.Last)).IsEmpty
            ? nodes
            : throw new CodecException("A set has nodes without a name.");

    /// <summary>Reads an optional key. An empty string stands for null, since keys are never empty.</summary>
    private static string? ReadKey(ref ByteReader from) =>
        from.Text(Limits.KeyBytes) is { Length: > 0 } key ? key : null;
}
