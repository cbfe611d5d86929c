using OrleansKv.Hosting.Options;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Silo;

/// <summary>Values that are allowed and that an operator may regret.</summary>
internal static class OptionWarnings
{
    /// <summary>In ms; programs repeat a request for half a minute.</summary>
    private const int ShortGrace = 60_000;

    /// <returns>One line for each, which says what may happen.</returns>
    public static IEnumerable<string> In(ClusterFile file, Settings given)
    {
        if (file.Insecure && file.Tls is null)
            yield return $"{given.Where("insecure")} is true: anyone who can reach a port can change everything";
        if (file.Nodes.Count < 3)
            yield return $"{file.Nodes.Count} of the 3 recommended nodes: the store is unavailable whenever a node is"
                + " down";
        else if (file.Nodes.Count % 2 == 0)
            yield return $"{file.Nodes.Count} nodes tolerate no more failures than {file.Nodes.Count - 1} nodes do";
        if (file.Timing.Grace < ShortGrace)
            yield return $"{given.Where("timing.grace")} is {file.Timing.Grace} ms: a request that a client repeats"
                + " later may be applied twice";
        if (file.Disk is { ScrubMiBPerSecond: 0 })
            yield return $"{given.Where("disk.scrubMiBPerSecond")} is 0: damage is found only when a client reads it";
        if (file.Disk is { VerifyMiBPerSecond: 0 })
            yield return $"{given.Where("disk.verifyMiBPerSecond")} is 0: replicas are compared only by 'kv verify'";
        if (file.Membership is not { } membership) yield break;
        var machines = file.Nodes.Values.Select(node => node.PeerHost).Distinct().Count();
        if (membership.Invariant == MembershipSchema.Sqlite && machines > 1)
            yield return "the membership is in SQLite, a file on one machine, and the nodes are on several:"
                + " use \"quorum\"";
        if (given["membership.connectionString"] is { IsFromFile: true }
            && membership.ConnectionString.Contains("password", StringComparison.OrdinalIgnoreCase))
            yield return $"there is a password in {given.File}: name a file that has the connection string in"
                + " ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING_FILE";
    }
}
