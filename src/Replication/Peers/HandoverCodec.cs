using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Replication.Peers;

/// <summary>The messages by which voters are changed and new disks are filled, as bytes.</summary>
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
        var held = new Reply.ReadAnswer[PeerCodec.Count(from.Number())];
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
        to.Number(request.Seal.Epoch);
        Write(to, new Floor(request.Seal.Ballot, request.Seal.Revision));
        to.Text(request.After ?? "");
        to.Number(request.Limit);
    }

    public static PeerRequest.HandOver ReadHandOver(ref ByteReader from)
    {
        var (epoch, (ballot, revision)) = (from.Number(), ReadFloor(ref from));
        return new(new(epoch, ballot, revision), ReadKey(ref from), Math.Max(1, PeerCodec.Count(from.Number())));
    }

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
        var held = new (Key, Ballot)[PeerCodec.Count(from.Number())];
        for (var i = 0; i < held.Length; i++) held[i] = (EntryCodec.ReadKey(ref from), EntryCodec.ReadBallot(ref from));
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
        to.Flag(result.MayPass);
    }

    public static VoterChangeResult ReadResult(ref ByteReader from) => new(
        ReadNodes(ref from), from.Flag(), from.Reason() is { Length: > 0 } refusal ? refusal : null, from.Flag());

    private static NodeSet ReadNodes(ref ByteReader from) =>
        new NodeSet(from.UInt32()) is var nodes && (nodes - NodeSet.First(NodeId.Last)).IsEmpty
            ? nodes
            : throw new CodecException("A set has nodes without a name.");

    /// <summary>Keys are never empty.</summary>
    private static string? ReadKey(ref ByteReader from) =>
        from.Text(Limits.KeyBytes) is { Length: > 0 } key ? key : null;
}
