namespace OrleansKv.Cli.Local;

/// <summary>Which of the nodes in a cluster file belong to the cluster, according to a status.</summary>
internal static class StatusVoters
{
    /// <summary>The lowest feature level at which a node of this release serves.</summary>
    public const int OldestLevel = 6;

    /// <summary>Whether the node that sent this status serves with a release before 2.0.</summary>
    public static bool RunsOlderRelease(this ClusterStatus status) =>
        status is { Ready: true, FeatureLevel: < OldestLevel };

    /// <returns>The status with the latest configuration, of a ready node if possible; null if there is none.</returns>
    public static ClusterStatus? Newest(IEnumerable<ClusterStatus?> statuses) =>
        statuses.OfType<ClusterStatus>().MaxBy(status => (status.ConfigurationEpoch, status.Ready));

    /// <summary>
    /// Whether the node votes, or will after the change in progress. Before a cluster is formed, that holds for all
    /// nodes.
    /// </summary>
    public static bool HasMember(this ClusterStatus status, string node) =>
        status.Voters is not { } voters || voters.Contains(node) || status.Change?.To.Contains(node) == true;

    /// <summary>
    /// Whether the node that sent this status was removed from the cluster, or has not been added yet.
    /// </summary>
    public static bool IsOutside(this ClusterStatus status) => status.Removed || !status.HasMember(status.Node);

    /// <returns>Such as "The voters are changing from A to A, B, C: filling, 40 %"; null without a change.</returns>
    public static string? ChangeText(this ClusterStatus status)
    {
        if (status is not { Change: { } change, Voters: { } voters }) return null;
        var what = voters.SequenceEqual(change.To)
            ? $"The disk of {Text(change.Joining)} is being replaced"
            : $"The voters are changing from {Text(voters)} to {Text(change.To)}";
        return $"{what}: {change.Step}" + (change.Progress is { } part ? $", {Math.Floor(part * 100):0} %" : "");
    }

    /// <returns>A warning that an even number of voters adds no fault tolerance; null if the number is odd.</returns>
    public static string? EvenWarning(int voters) => voters % 2 != 0
        ? null
        : $"{voters} voters tolerate no more failures than {voters - 1}: use an odd number.";

    public static string Text(IEnumerable<string> nodes) => string.Join(", ", nodes);
}
