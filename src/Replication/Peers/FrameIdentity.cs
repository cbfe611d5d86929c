using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// The cluster and configuration of a frame. A frame with another identity is refused before its messages are read
/// (rule R34).
/// </summary>
internal readonly record struct FrameIdentity(Guid ClusterId, long ConfigurationEpoch)
{
    private const byte Version = 3;

    public static FrameIdentity Of(ClusterConfiguration configuration) =>
        new(configuration.ClusterId, configuration.ConfigurationEpoch);

    /// <summary>
    /// Creates the exception that ends a stream whose two sides are in different configurations (rule R45). The next
    /// stream starts with hellos, from which the lagging side learns the newer configuration.
    /// </summary>
    internal static IOException Changed() => new("The configuration of the cluster has changed.");

    /// <returns>The cluster id and the configuration epoch, for messages.</returns>
    public override string ToString() => $"{ClusterId:N}, configuration {ConfigurationEpoch}";

    internal void Write(ByteWriter to)
    {
        to.Byte(Version);
        to.Guid(ClusterId);
        to.Number(ConfigurationEpoch);
    }

    internal static FrameIdentity Read(ref ByteReader from)
    {
        var version = from.Byte();
        if (version != Version)
            throw new CodecException($"Frame version {version} is unknown; this is {Version}.");
        return new(from.Guid(), from.Number());
    }
}
