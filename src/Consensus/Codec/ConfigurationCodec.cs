using System.Collections.Immutable;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>
/// Encodes and decodes cluster configurations, for the peer handshake and the disk alike. A configuration that has only
/// the cluster's original disks uses the older, shorter format.
/// </summary>
internal static class ConfigurationCodec
{
    /// <summary>
    /// A flag in the voter count: each voter is followed by its joining epoch, and the list by a <c>Following</c> tag.
    /// </summary>
    private const byte WithReplacements = 0x80;

    /// <summary>The tag after the list of voters, which says how a change in progress is encoded.</summary>
    private enum Following : byte
    {
        Nothing = 0,

        /// <summary>A disk replacement in the format below feature level 3, which leaves the lost disk out.</summary>
        JoiningDisk = 1,
        NextVoters = 2,
    }

    public static void Write(ByteWriter to, ClusterConfiguration configuration)
    {
        var replaced = configuration.IsJoint || configuration.Voters.Any(voter => voter.Joined > 1);
        var joining = configuration.IsLegacyReplacement
            ? configuration.Next.Except(configuration.Voters).Single()
            : null;
        var voters = configuration.Voters.RemoveAll(voter => voter.Node == joining?.Node);
        to.Guid(configuration.ClusterId);
        to.Number(configuration.ConfigurationEpoch);
        to.Byte((byte)(voters.Length | (replaced ? WithReplacements : 0)));
        foreach (var voter in voters) Write(to, voter, replaced);
        if (joining is not null)
        {
            to.Byte((byte)Following.JoiningDisk);
            Write(to, joining with { Joined = 1 }, replaced);
        }
        else if (configuration.IsJoint)
        {
            to.Byte((byte)Following.NextVoters);
            to.Byte((byte)configuration.Next.Length);
            foreach (var voter in configuration.Next) Write(to, voter, replaced);
        }
        else if (replaced) to.Byte((byte)Following.Nothing);
    }

    public static ClusterConfiguration Read(ref ByteReader from)
    {
        var cluster = from.Guid();
        var epoch = Epoch(from.Number());
        var first = from.Byte();
        var replaced = (first & WithReplacements) != 0;
        var stable = new ClusterConfiguration(
            cluster, epoch, ReadVoters(ref from, first & ~WithReplacements, replaced));
        return (replaced ? (Following)from.Byte() : Following.Nothing) switch
        {
            Following.Nothing => stable,
            Following.JoiningDisk => WithJoining(stable, ReadVoter(ref from, replaced)),
            Following.NextVoters => stable with { Next = ReadVoters(ref from, from.Byte(), replaced) },
            var other => throw new CodecException($"A configuration has a change of the unknown kind {(byte)other}."),
        };
    }

    /// <summary>
    /// Converts a disk replacement of the older format to the joint configuration with the same quorums. The id of the
    /// lost disk is not known.
    /// </summary>
    private static ClusterConfiguration WithJoining(ClusterConfiguration others, Voter joining)
    {
        if (others.Find(joining.Node) is not null || joining.DiskId == Guid.Empty)
            throw new CodecException($"The disk that joins as {joining.Node} is not a new one.");
        return others with
        {
            Voters = With(new(joining.Node, Guid.Empty)),
            Next = With(joining with { Joined = others.ConfigurationEpoch }),
            IsLegacyReplacement = true,
        };

        ImmutableArray<Voter> With(Voter one) => [.. others.Voters.Append(one).OrderBy(voter => voter.Node)];
    }

    private static ImmutableArray<Voter> ReadVoters(ref ByteReader from, int count, bool replaced)
    {
        if (count > Limits.Voters) throw new CodecException($"A configuration has {count} voters.");
        var voters = ImmutableArray.CreateBuilder<Voter>(count);
        for (var i = 0; i < count; i++) voters.Add(ReadVoter(ref from, replaced));
        return voters.MoveToImmutable();
    }

    private static void Write(ByteWriter to, Voter voter, bool replaced)
    {
        to.Node(voter.Node);
        to.Guid(voter.DiskId);
        if (replaced) to.Number(voter.Joined);
    }

    private static Voter ReadVoter(ref ByteReader from, bool replaced)
    {
        var voter = new Voter(from.Node(), from.Guid());
        return replaced ? voter with { Joined = Epoch(from.Number()) } : voter;
    }

    /// <summary>Rejects an epoch so high that no change of voters could follow.</summary>
    private static long Epoch(long number) => number <= Limits.LastConfiguration
        ? number
        : throw new CodecException($"{number} is not a configuration epoch.");
}
