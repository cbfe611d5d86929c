using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Reconfiguring;

/// <summary>
/// Decides the next cluster configuration (the successor) by consensus: a majority of the old voters chooses it as the
/// value of a system key (rule R72).
/// </summary>
internal sealed class Succession(
    ReplicaSet replicas, OperationClock clock, OperationIdAllocator ids, ProposerFactory proposerFactory, Voters voters,
    PeerLinks links, Replica replica)
{
    /// <inheritdoc cref="ControlKeys.SuccessorOf"/>
    public static Key KeyOf(ClusterConfiguration current) => ControlKeys.SuccessorOf(current);

    /// <summary>Whether this replica has accepted a successor, which may or may not be chosen.</summary>
    public bool IsProposed(ClusterConfiguration current) => replica.TryReadLocal(KeyOf(current))?.Value is not null;

    /// <summary>
    /// The disconnected voters that block a disk replacement begun by an older release. Any of them might still run
    /// that release, and end the replacement on its own.
    /// </summary>
    public NodeSet Outdated(ClusterConfiguration current) => current.IsLegacyReplacement
        ? current.ToQuorum().Old.Counted.Where(node => node != replicas.Self && links.Find(node)?.IsConnected != true)
        : default;

    /// <summary>Proposes a successor, and adopts the one that is chosen.</summary>
    /// <param name="next">The configuration to propose; null to only complete another node's proposal.</param>
    /// <param name="isAlone">See <see cref="Reconfiguration.IsSoleSurvivor"/>.</param>
    /// <returns>
    /// The successor; the current configuration if it has none, and no earlier proposal can still become one; null if
    /// no majority answered.
    /// </returns>
    public async Task<ClusterConfiguration?> DecideAsync(
        ClusterConfiguration current, ClusterConfiguration? next, bool isAlone = false)
    {
        var quorum = isAlone ? Quorum.Of(NodeSet.Of(replicas.Self), current.ConfigurationEpoch) : current.ToQuorum();
        var deciders = replicas.OldVotersOf(quorum);

        // Only the first proposal may set the key, or one epoch could get two different successors (rule R72).
        var change = next is null ? null : Change.Set(ids.Next(), Encode(next), Condition.Absent);
        var proposed = await proposerFactory.ProposeOnceAsync(KeyOf(current), change, clock.RoundEnd, deciders);
        if (proposed.Entry?.Value is not { } value) return proposed.Entry is null ? null : current;
        var chosen = Decode(value);
        await voters.FollowAsync(chosen);
        return chosen;
    }

    internal static Value Encode(ClusterConfiguration configuration)
    {
        var to = new ByteWriter();
        ConfigurationCodec.Write(to, configuration);
        return new(to.ToArray(), Value.Binary);
    }

    private static ClusterConfiguration Decode(Value value)
    {
        var from = new ByteReader(value.Bytes.Span);
        return ConfigurationCodec.Read(ref from);
    }
}
