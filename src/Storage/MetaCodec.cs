using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>The rows of the meta family as bytes, without their envelope.</summary>
internal static class MetaCodec
{
    public static void Write(ByteWriter to, StoreIdentity identity)
    {
        to.Guid(identity.DiskId);
        to.Node(identity.Node);
        StartCodec.Write(to, identity.Starts);
    }

    public static StoreIdentity ReadIdentity(ref ByteReader from) =>
        new(from.Guid(), from.Node(), StartCodec.Read(ref from));

    public static void Write(ByteWriter to, ReplicaState state)
    {
        to.Number(state.Epoch);
        EntryCodec.Write(to, state.Floor.Ballot);
        to.Number(state.Floor.Revision);
    }

    public static ReplicaState ReadState(ref ByteReader from) =>
        new(from.Number(), new(EntryCodec.ReadBallot(ref from), from.Number()));

    public static void Write(ByteWriter to, SharePromises shares)
    {
        to.UInt32(shares.Voters.Bits);
        to.Number(shares.Terms.Length);
        foreach (var term in shares.Terms) EntryCodec.Write(to, term);
    }

    public static SharePromises ReadShares(ref ByteReader from)
    {
        var voters = new NodeSet(from.UInt32());
        var terms = new Ballot[Math.Min(from.Number(), NodeId.Last)];
        for (var i = 0; i < terms.Length; i++) terms[i] = EntryCodec.ReadBallot(ref from);
        return new(voters, [.. terms]);
    }

    public static void Write(ByteWriter to, PeerProgress progress)
    {
        to.Node(progress.Peer);
        to.Guid(progress.PeerDisk);
        to.Number(progress.Change);
    }

    public static PeerProgress ReadProgress(ref ByteReader from) => new(from.Node(), from.Guid(), from.Number());
}
