using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// Whether a disk may be replaced now, and the configuration that follows (rule R43). It has no I/O and no state.
/// </summary>
internal static class Reconfiguration
{
    /// <summary>
    /// The node that decides about the replacement of a disk: that with the highest name among the other voters. One
    /// node decides, so there are never two configurations with one epoch. It is needed anyway: while the disk is
    /// replaced, all other voters are.
    /// </summary>
    public static NodeId Coordinator(ClusterConfiguration mine, NodeId replaced) =>
        mine.Voters.Select(voter => voter.Node).Where(node => node != replaced).DefaultIfEmpty(replaced).Max();

    /// <summary>The first step: the voter is left out, and its new disk is filled.</summary>
    /// <param name="met">The last hello of the node; null if it was never met.</param>
    /// <param name="isCounted">Whether the answers of a voter are counted now.</param>
    public static Decision Replace(
        ClusterConfiguration mine, NodeId self, NodeId node, Hello? met, Func<NodeId, bool> isCounted)
    {
        if (!mine.Names.Split(',').Contains(node.ToString()))
            return new($"There is no node {node}: the nodes are {mine.Names}.");
        if (mine.Joining is { } other && other.Node != node)
            return new($"The disk of {other.Node} is being replaced: wait until that is done.");
        if (mine.Voters.Length < 2) return new("A cluster of one node has no other disk to copy from.");
        if (met is null)
            return new($"{self} has not met {node}: start {node} with an empty data folder first.");
        if (mine.HasMember(node, met.DiskId) && mine.Joining is not null) return new(Next: null); // it has begun
        var empty = $"Stop {node}, move its data folder away, start it with an empty one, and try again.";
        if (mine.HasMember(node, met.DiskId) && node != self && !isCounted(node) && !met.IsLost)
            return new($"{node} is not connected, and last connected with its registered disk. {empty}");
        if (mine.HasMember(node, met.DiskId))
            return new(met.IsLost
                ? $"{node} still has the disk that lost its vote. {empty}"
                : $"{node} still has its registered disk, so there is nothing to replace. To replace it anyway:"
                    + $" {empty}");
        if (met.Configuration is { } stored && !NeverVoted(mine, stored, met))
            return new($"The data folder of {node} is not empty: it is an older disk of a cluster. {empty}");
        var missing = mine.Voters.Select(voter => voter.Node)
            .Where(voter => voter != node && voter != self && !isCounted(voter));
        return missing.ToArray() is { Length: > 0 } absent
            ? new($"{self} does not reach {string.Join(" and ", absent)}: the new disk is filled from all other nodes.")
            : new(mine.WithJoining(node, met.DiskId));
    }

    /// <summary>The last step: the new disk says that it holds everything, and gets its vote.</summary>
    public static Decision Admit(ClusterConfiguration mine, NodeId node, Guid disk)
    {
        if (mine.Find(node)?.DiskId == disk) return new(Next: null); // it has its vote
        return mine.Joining is { } joining && joining.Node == node && joining.DiskId == disk
            ? new(mine.WithJoined())
            : new($"This disk of {node} is not the one that is being filled.");
    }

    /// <summary>
    /// It was being filled when another disk took its place: it has answered no request, and may be filled again.
    /// </summary>
    private static bool NeverVoted(ClusterConfiguration mine, ClusterConfiguration stored, Hello met) =>
        stored.ClusterId == mine.ClusterId && stored.Joining?.Node == met.Node && stored.Joining.DiskId == met.DiskId;

    /// <param name="Next">The configuration to adopt; null with no refusal: there is nothing to do.</param>
    public sealed record Decision(ClusterConfiguration? Next, string? Refusal = null)
    {
        public Decision(string refusal) : this(null, refusal)
        {
        }
    }
}
