using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Integrity;
using OrleansKv.Replication.Keys;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Disks that went backward, are replaced or are damaged; simulated as whole hosts.</summary>
internal static class DiskMutants
{
    public static IEnumerable<Mutant> All =>
    [
        .. Backward.Select(mutant => mutant with { Theme = "backward" }),
        .. Replaced.Select(mutant => mutant with { Theme = "replaced" }),
        .. Damaged.Select(mutant => mutant with { Theme = "damaged" }),
    ];

    /// <summary>What random runs rarely reach.</summary>
    public static IEnumerable<Mutant> ByScenarios =>
    [
        new("a repair trusts one replica", 1, new Edit(
            typeof(KeyComparison), "FindDisputed", "same.Length >= Quorum.MajorityOf(held.Length)",
            "same.Length >= 1"))
        {
            Check = typeof(Shells.RareScenarios).FullName!,
            Theme = "TheComparingNodeIsDamaged",
        },
    ];

    /// <summary>Wrong readings of the rules by which a disk that went backward loses its vote.</summary>
    private static IEnumerable<Mutant> Backward =>
    [
        new("a disk votes though a peer saw more of it", 200, new Edit(
            typeof(StartHistory), "Contradicts", "if (later.Recovered < seen.Seen)", "if (later.Recovered < 0)")),
        new("the change number that was seen is not durable", 500, new Edit(
            typeof(SeenDisks), "AddTo", "if (entry.IsDirty &&",
            "if (entry.IsDirty && entry.Value.Seen < 0 &&")),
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
            new Edit(typeof(Voters), "HelloTo", "Hello with { Seen = _met.SeenOf(peer) }", "Hello"),
            new Edit(typeof(SeenDisks), "Contradiction", "? starts.Contradicts(seen) : null;", "? null : null;")),
    ];

    /// <summary>Wrong readings of the rules by which a disk is replaced.</summary>
    private static IEnumerable<Mutant> Replaced =>
    [
        new("a replaced disk votes when it comes back", 500,
            new Edit(typeof(Formation), "Join", "if (other.HasMember(self, diskId))", "if (other.Find(self) != null)"),
            new Edit(
                typeof(Voters), "IsMine",
                "voter.Node == _options.Node && voter.DiskId == _replica.Store.Identity.DiskId",
                "voter.Node == _options.Node"),
            new Edit(
                typeof(Voters), "IsMember", "?.HasMember(theirs.Node, theirs.DiskId) == true",
                "?.Find(theirs.Node) is not null")),
    ];

    /// <summary>Wrong readings of how replicas are compared and repaired.</summary>
    private static IEnumerable<Mutant> Damaged =>
    [
        new("a repair adopts what the damaged replica holds", 100, new Edit(
            typeof(DisputedLink), "Send",
            "if (request is PeerRequest.Protocol { Request: Request.Prepare }) reply(NotAsked);",
            "if (request is null) reply(NotAsked);")),
        new("a replica that is late counts as damaged", 300, new Edit(
            typeof(KeyComparison), "LacksWhatItExamined",
            "&& copy.Examined.GetValueOrDefault(newest.Node) >= newest.Copy.Change",
            "")),
    ];
}
