namespace OrleansKv.Consensus;

/// <summary>
/// The replies that decide a round: a majority of the voters or, while the voters are changed, majorities of both the
/// old and the new voters (rule R71). A round keeps one quorum, so it never mixes configurations (rule R45).
/// </summary>
/// <param name="New">The new voters; equal to <paramref name="Old"/> in a stable configuration.</param>
internal sealed record Quorum(long ConfigurationEpoch, VoterSet Old, VoterSet New)
{
    /// <summary>The quorum of a stable configuration.</summary>
    public static Quorum Of(NodeSet voters, long configurationEpoch) =>
        new(configurationEpoch, new(voters), new(voters));

    /// <summary>The size of the smallest majority.</summary>
    public static int MajorityOf(int voters) => (voters / 2) + 1;

    /// <summary>The nodes whose answers count.</summary>
    public NodeSet Members => Old.Counted | New.Counted;

    public bool IsJoint => Old != New;

    /// <summary>A lower bound for the number of answers that decide a round.</summary>
    public int Fewest => MajorityOf(Math.Max(Old.Names.Count, New.Names.Count));

    public bool IsMet(NodeSet yes) => Old.HasMajority(yes) && New.HasMajority(yes);
}

/// <summary>One set of voters whose majority a quorum needs: the old or the new voters.</summary>
/// <param name="Replaced">
/// Names that now belong to another disk. They still add to the size of the set, but no answer counts for them.
/// </param>
internal readonly record struct VoterSet(NodeSet Names, NodeSet Replaced = default)
{
    public NodeSet Counted => Names - Replaced;

    public bool HasMajority(NodeSet yes) => (yes & Counted).Count >= Quorum.MajorityOf(Names.Count);
}
