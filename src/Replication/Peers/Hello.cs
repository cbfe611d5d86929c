using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// The handshake message that two nodes exchange before they open a stream. It names the sender, its disk and its
/// cluster.
/// </summary>
/// <param name="Configured">
/// The node names in the sender's cluster file. Only nodes with the same list form a cluster.
/// </param>
/// <param name="IsServing">The node is a voter and has reached a majority since it started.</param>
/// <param name="Configuration">The sender's voter configuration; null while its disk belongs to no cluster.</param>
/// <param name="Forming">
/// The id of the cluster that the nodes' empty disks would form (rule R35); empty until the sender has met them all.
/// </param>
internal sealed record Hello(
    NodeId Node,
    Guid DiskId,
    string Configured,
    bool IsServing,
    ClusterConfiguration? Configuration,
    Guid Forming = default)
{
    /// <summary>Releases before 2.0 reject this version, so they and this one ignore each other (rule R185).</summary>
    private const byte Version = 3;
    private const int LongestNames = 64;

    /// <summary>The most recent boots of the sender's store, by which peers detect an outdated copy of it.</summary>
    public StartHistory Starts { get; init; } = StartHistory.First(Guid.Empty);

    /// <summary>Whether the sender's disk has lost data or was removed, and so never votes again (rule R40).</summary>
    public bool IsLost { get; init; }

    /// <summary>The last boot of the receiver's disk that the sender has seen; null if there is none.</summary>
    public PeerStart? Seen { get; init; }

    /// <summary>
    /// The disk that is asked to store <see cref="Configuration"/>, because it is about to be added (rule R73).
    /// </summary>
    public Guid? Invites { get; init; }

    /// <summary>Whether the sender's cluster file lists the node.</summary>
    public bool Lists(NodeId node) => Configured.Split(',').Contains($"{node}");

    public byte[] Encode()
    {
        var to = new ByteWriter();
        to.Byte(Version);
        to.Node(Node);
        to.Guid(DiskId);
        to.Text(Configured);
        to.Flag(IsServing);
        to.Flag(Configuration is not null);
        if (Configuration is not null) ConfigurationCodec.Write(to, Configuration);
        to.Guid(Forming);
        StartCodec.Write(to, Starts);
        to.Flag(IsLost);
        to.Flag(Seen is not null);
        if (Seen is { } seen) StartCodec.Write(to, seen);
        if (Invites is { } disk) to.Guid(disk);
        to.UInt32(Crc32C.Of(to.Written));
        return to.ToArray();
    }

    /// <exception cref="CodecException">The bytes are not a hello of this version.</exception>
    public static Hello Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < 4) throw new CodecException("A hello is too short.");
        var check = new ByteReader(bytes[^4..]).UInt32();
        if (Crc32C.Of(bytes[..^4]) != check) throw new CodecException("A hello's checksum does not match.");
        var from = new ByteReader(bytes[..^4]);
        var version = from.Byte();
        if (version != Version)
            throw new CodecException($"The other node uses protocol version {version}, and this one uses {Version}.");
        var hello = new Hello(
            from.Node(), from.Guid(), from.Text(LongestNames), from.Flag(),
            from.Flag() ? ConfigurationCodec.Read(ref from) : null, from.Guid())
        {
            Starts = StartCodec.Read(ref from),
            IsLost = from.Flag(),
            Seen = from.Flag() ? StartCodec.ReadPeer(ref from) : null,
            Invites = from.Remaining > 0 ? from.Guid() : null,
        };
        from.ExpectEnd();
        return hello;
    }
}
