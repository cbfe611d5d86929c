using System.Collections.Immutable;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Consensus.Codec;

/// <summary>
/// Cluster configurations as bytes; the same in a hello and on disk. One in which no disk was ever replaced has the
/// older, shorter format.
/// </summary>
public static class ConfigurationCodec
{
    /// <summary>
    /// In the byte of the number of voters: each voter says when it joined, and a joining disk may follow.
    /// </summary>
    private const byte WithReplacements = 0x80;

    public static void Write(ByteWriter to, ClusterConfiguration configuration)
    {
        var replaced = configuration.Joining is not null || configuration.Voters.Any(voter => voter.Joined > 1);
        to.Guid(configuration.ClusterId);
        to.Number(configuration.ConfigurationEpoch);
        to.Byte((byte)(configuration.Voters.Length | (replaced ? WithReplacements : 0)));
        foreach (var voter in configuration.Voters) Write(to, voter, replaced);
        if (!replaced) return;
        to.Flag(configuration.Joining is not null);
        if (configuration.Joining is { } joining) Write(to, joining, replaced);
    }

    public static ClusterConfiguration Read(ref ByteReader from)
    {
        var (cluster, epoch, first) = (from.Guid(), Epoch(from.Number()), from.Byte());
        var (count, replaced) = (first & ~WithReplacements, (first & WithReplacements) != 0);
        if (count > Limits.Voters) throw new CodecException($"A configuration has {count} voters.");
        var voters = ImmutableArray.CreateBuilder<Voter>(count);
        for (var i = 0; i < count; i++) voters.Add(ReadVoter(ref from, replaced));
        return new(cluster, epoch, voters.MoveToImmutable())
        {
            Joining = replaced && from.Flag() ? ReadVoter(ref from, replaced) : null,
        };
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

    /// <summary>One that no cluster reaches would leave no epoch for the next replacement of a disk.</summary>
    private static long Epoch(long number) => number <= Limits.LastConfiguration
        ? number
        : throw new CodecException($"{number} is not a configuration epoch.");
}
