using OrleansKv.Replication.Background;
using OrleansKv.Replication.Operations;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of how replicas are compared and repaired; simulated as whole hosts.</summary>
internal static class VerificationMutants
{
    public static IEnumerable<Mutant> All =>
    [
        .. Written.Select(mutant => mutant with { Theme = "damaged" }),
    ];

    private static IEnumerable<Mutant> Written =>
    [
        new("a repair adopts what the damaged replica holds", 100, new Edit(
            typeof(DisputedLink), "Send",
            "if (request is PeerRequest.Protocol { Request: Request.Prepare }) reply(NotAsked);",
            "if (request is null) reply(NotAsked);")),
        new("a repair trusts one replica", 100, new Edit(
            typeof(KeyComparison), "FindDisputed", "same.Length >= Tally.Quorum(held.Length)", "same.Length >= 1")),
        new("a replica that is late counts as damaged", 300, new Edit(
            typeof(KeyComparison), "LacksWhatItExamined",
            "&& copy.Examined.GetValueOrDefault(newest.Node) >= newest.Copy.Change",
            "")),
    ];
}
