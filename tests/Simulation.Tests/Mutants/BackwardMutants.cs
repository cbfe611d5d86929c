using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Mutants;

/// <summary>
/// Wrong readings of the rules by which a disk that went backward loses its vote; simulated as whole hosts.
/// </summary>
internal static class BackwardMutants
{
    public static IEnumerable<Mutant> All =>
    [
        .. Written.Select(mutant => mutant with { Theme = "backward" }),
    ];

    private static IEnumerable<Mutant> Written =>
    [
        new("a disk votes though a peer saw more of it", 200, new Edit(
            typeof(StartHistory), "Contradicts", "if (later.Recovered < seen.Seen)", "if (later.Recovered < 0)")),
        new("the change number that was seen is not durable", 500, new Edit(
            typeof(SeenDisks), "AddTo", "if (entry.IsDirty && batch.Peers",
            "if (entry.IsDirty && entry.Value.Seen < 0 && batch.Peers")),
        new("a change number is compared with what the same start recovered", 50, new Edit(
            typeof(StartHistory), "Contradicts", "Newest.AsSpan()[..age]",
            "Newest.AsSpan()[..Math.Min(age + 1, Newest.Length)]")),
        new("answers of a start count before it is stored", 500, new Edit(
            typeof(SeenDisks), "AdmitAsync", "if (isDurable)", "if (isDurable && starts.Boot < 0)")),
        new("a copy with the same boot number is accepted", 200, new Edit(
            typeof(StartHistory), "Contradicts", "if (age < Newest.Length && Newest[age].Id != seen.Start)",
            "if (age < 0)")),
        new("an older boot number is accepted", 200, new Edit(
            typeof(StartHistory), "Contradicts", "if (seen.Boot > Boot)",
            "if (seen.Boot > Boot) return null; if (seen.Boot < 0)")),
        new("a peer that knows better does not say so, and counts", 200,
            new Edit(typeof(NodeMembership), "HelloTo", "Hello with { Seen = Seen.Of(peer) }", "Hello"),
            new Edit(typeof(SeenDisks), "Contradiction", "? starts.Contradicts(seen) : null;", "? null : null;")),
    ];
}
