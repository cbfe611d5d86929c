using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Cluster;

/// <summary>What a voter has found out about the other nodes before it plans a change of the voters.</summary>
/// <param name="Listed">The nodes in this voter's cluster file.</param>
/// <param name="Voting">The voters that this voter reaches, including itself.</param>
/// <param name="Met">The hellos with which new disks and voters have answered.</param>
internal sealed record Survey(NodeId Self, NodeSet Listed, NodeSet Voting, IReadOnlyDictionary<NodeId, Hello> Met)
{
    /// <inheritdoc cref="StandingObjection.Advice"/>
    public string? Objection { get; init; }
}

/// <summary>
/// Checks whether a change of the voters can begin now, and computes the next configuration, without I/O or state. It
/// refuses changes that could not finish. Safety needs only that a voter which decides alone is not outdated (rule
/// R187), and that new disks are empty, which <see cref="Background.VoterChanges"/> checks (rule R73).
/// </summary>
internal static class Reconfiguration
{
    /// <summary>Checks a requested change of the voters against the state of the nodes.</summary>
    /// <returns>The configuration to propose; if there is none, the result is final.</returns>
    public static (VoterChangeResult Result, ClusterConfiguration? Next) Plan(
        ClusterConfiguration mine, VoterChange change, Survey survey)
    {
        var begun = new VoterChangeResult(change.AppliedTo(mine.Current));
        if (survey.Objection is { } objection && IsSoleSurvivor(mine, change, survey.Self))
            return (begun with { Refusal = $"Nothing was replaced: {objection}." }, null);
        if (mine.IsJoint) return PlanDuringChange(mine, change, survey, begun);
        if (begun.Voters == mine.Current && change.Replace.IsEmpty) return (begun with { IsDone = true }, null);
        var added = (begun.Voters - mine.Current) | change.Replace;
        if (ProblemOfRequest(mine, change) is { } wrong) return (begun with { Refusal = wrong }, null);
        foreach (var node in added.ToArray())
            if (ProblemOfDisk(mine, node, survey) is var (problem, isTransient))
                return (begun with { Refusal = problem, IsTransient = isTransient }, null);
        var next = Survivor(mine, change, survey.Self)
            .Begin(begun.Voters, added.ToArray().ToDictionary(node => node, node => survey.Met[node].DiskId));
        return ProblemOfNodes(next, survey) is { } absent
            ? (begun with { Refusal = absent, IsTransient = true }, null)
            : (begun, next);
    }

    /// <summary>
    /// Whether the cluster has two voters and the request replaces the other one's lost disk, so that this node decides
    /// alone. That is safe, because each of two voters holds every chosen entry and has promised every term.
    /// </summary>
    public static bool IsSoleSurvivor(ClusterConfiguration mine, VoterChange change, NodeId self) =>
        mine.Voters.Length == 2 && mine.ToQuorum().Old.Counted.Contains(self)
        && change.Replace == mine.Current - NodeSet.Of(self) && change.AppliedTo(mine.Current) == mine.Current;

    /// <summary>The configuration from which a change starts: the current one, or only its sole survivor.</summary>
    private static ClusterConfiguration Survivor(ClusterConfiguration mine, VoterChange change, NodeId self) =>
        IsSoleSurvivor(mine, change, self) ? mine with { Voters = [mine.Find(self)!] } : mine;

    /// <summary>
    /// Answers a request that arrives during a change. Asking for the same change again is harmless. If the new disk of
    /// a replacement is lost too, the replacement is canceled.
    /// </summary>
    private static (VoterChangeResult, ClusterConfiguration?) PlanDuringChange(
        ClusterConfiguration mine, VoterChange change, Survey survey, VoterChangeResult begun)
    {
        var isReplacing = !change.Replace.IsEmpty && (change.Replace - mine.NewDisks).IsEmpty;
        var isSame = change.Replace.IsEmpty
            ? begun.Voters == mine.Target
            : isReplacing && change.AppliedTo(mine.Target) == mine.Target;
        var lost = change.Replace.Where(
            node => survey.Met.TryGetValue(node, out var met) && !mine.HasMember(node, met.DiskId));
        if (isSame && lost.IsEmpty) return (new(mine.Target), null);
        var repeatsReplacement = isSame && mine.Current == mine.Target && change.Replace == mine.NewDisks;

        // If one of two old voters lost its disk, the running change can never end, so let a replacement cancel it.
        var isStuck = !lost.IsEmpty && IsSoleSurvivor(mine, change, survey.Self);
        if (repeatsReplacement || isStuck)
            return lost.ToArray().Select(node => ProblemOfDisk(mine, node, survey)).Max() is var (problem, _)
                ? (begun with { Refusal = problem }, null)
                : (begun, mine.Cancel());
        var what = mine.Current == mine.Target
            ? $"The disk of {mine.NewDisks} is being replaced"
            : $"The voters are being changed from {mine.Current} to {mine.Target}";
        return (begun with { Refusal = $"{what}: wait until that is done, or cancel it." }, null);
    }

    private static string? ProblemOfRequest(ClusterConfiguration mine, VoterChange change)
    {
        var target = change.AppliedTo(mine.Current);
        if ((change.Add & change.Remove) is { IsEmpty: false } both) return $"{both} cannot be both added and removed.";
        if (change.Replace - (mine.Current & target) is { IsEmpty: false } unknown)
            return $"There is no node {unknown} whose disk could be replaced: the voters are {mine.Current}. To give"
                + " a vote to another node, add it.";
        if (target.IsEmpty) return "A cluster needs at least one voter.";
        if (target.Count > Limits.Voters) return $"That would be {target.Count} voters: use 1 to {Limits.Voters}.";
        return !change.Replace.IsEmpty && mine.Voters.Length < 2
            ? "A cluster of one node has no other disk to copy from."
            : null;
    }

    /// <summary>Why a node's disk cannot be added, and whether that may be temporary.</summary>
    /// <returns>Null if the node runs with a disk that may be added.</returns>
    private static (string Problem, bool IsTransient)? ProblemOfDisk(
        ClusterConfiguration mine, NodeId node, Survey survey)
    {
        // Only a disk that is known to have no vote may be given up: emptying a healthy one can cost the majority.
        var empty = $"stop {node}, move its data folder away, start it with an empty one, and try again.";
        var healthy = $"{node} still has its registered disk, so there is nothing to replace. Keep its data folder. To"
            + $" move {node} to another machine, add another node with '--instead-of {node}'.";
        if (node == survey.Self) return (healthy, false);
        if (!survey.Listed.Contains(node))
            return ($"The address of {node} is not known: add it to the list of nodes of every voter first.", true);
        if (!survey.Met.TryGetValue(node, out var met))
        {
            var advice = mine.Current.Contains(node)
                ? $"start {node} first. If its disk is intact, it needs no replacement"
                : $"start {node} with an empty data folder first";
            return ($"{survey.Self} does not reach {node}: {advice}.", true);
        }
        if (mine.HasMember(node, met.DiskId))
            return (met.IsLost ? $"{node} still has the disk that lost its vote: {empty}" : healthy, false);
        var isUsed = met.IsLost || (met.Configuration is { } stored
            && (stored.ClusterId != mine.ClusterId || stored.HasMember(node, met.DiskId)));
        if (!isUsed) return null;
        var used = $"The data folder of {node} is not empty: it has been in a cluster.";
        return ($"{used} If no cluster needs it any more, {empty}", false);
    }

    private static string? ProblemOfNodes(ClusterConfiguration next, Survey survey)
    {
        var quorum = next.ToQuorum();
        var up = survey.Voting | next.NewDisks;
        if (!quorum.Old.HasMajority(survey.Voting))
            return $"{survey.Self} does not reach {quorum.Old.Counted - survey.Voting}: a change needs a majority of"
                + $" the voters {next.Current}.";
        if (!quorum.New.HasMajority(up))
            return $"{survey.Self} does not reach {next.Target - up}: a majority of {next.Target} must be up.";
        foreach (var (node, met) in survey.Met.OrderBy(met => met.Key))
            if ((up.Where(other => !met.Lists(other)) & (next.Target | next.Current)) is { IsEmpty: false } missing)
                return $"{node} has no address for {missing} yet: give it the new list of nodes.";
        return null;
    }
}
