using OrleansKv.Consensus;

namespace OrleansKv.Replication.Peers;

/// <summary>
/// Which voters are too slow to own keys, although they respond (rule R157). The verdict depends only on their reports,
/// so connected nodes agree on it and do not compete for terms. A wrong verdict costs speed, never safety.
/// </summary>
/// <param name="Reasons">For each slow node, a clause that tells the operator why it is slow.</param>
internal sealed record SlowVerdict(IReadOnlyDictionary<NodeId, string> Reasons)
{
    public static readonly SlowVerdict None = new(new Dictionary<NodeId, string>());

    /// <summary>The voters that are much slower than the others. They are always a minority.</summary>
    public NodeSet Slow { get; } = NodeSet.Of(Reasons.Keys);

    /// <summary>The peers that answer this node, but reach no majority themselves.</summary>
    public NodeSet CutOff { get; init; }

    /// <param name="reports">The reports of this node and of the voters that it reaches.</param>
    public static SlowVerdict Of(IReadOnlyDictionary<NodeId, SpeedReport> reports, Quorum quorum)
    {
        var reasons = new Dictionary<NodeId, string>();
        var fit = quorum.Members;
        while (!fit.IsEmpty)
        {
            // The two ends of a slow link accuse each other. The name breaks the tie, the same way on all nodes.
            var worst = fit.ToArray().MaxBy(node => (IsAcute(node), Evidence(node), node));
            var rest = fit - NodeSet.Of(worst);
            if (Evidence(worst) == 0 || !quorum.IsMet(rest)) break;
            reasons[worst] = DiskReason(worst) ?? $"it answers {string.Join(", ", Accusers(worst).ToArray())} late";
            fit = rest;
        }
        return new(reasons);

        // Only a minority can be slow, and a node that has recovered must not take the place of one that has not.
        bool IsAcute(NodeId node)
        {
            var judges = DiskReason(node) is null ? Accusers(node) : Accusers(node).With(node);
            return judges.ToArray().Any(judge => !reports[judge].Recovering.Contains(node));
        }

        // A slow disk delays the requests of every node.
        int Evidence(NodeId node) => DiskReason(node) is null ? Accusers(node).Count : fit.Count - 1;

        // What a slow node observes of others does not count: the delay is probably its own.
        NodeSet Accusers(NodeId node) =>
            fit.Where(judge => reports.TryGetValue(judge, out var report) && report.LatePeers.Contains(node));

        string? DiskReason(NodeId node) => reports.GetValueOrDefault(node) switch
        {
            { Reads.IsSlow: true } => "its disk reads slowly",
            { Commits.IsSlow: true } => "its disk commits slowly",
            _ => null,
        };
    }
}
