using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of the census and of backups in blocks (rules R129 and R140).</summary>
internal static class DigestMutants
{
    public static IEnumerable<Mutant> All =>
    [
        In("ACensusCountsARange", "a census of a range has the keys outside it", new(
            typeof(ReplicaScan), "Census", "(all - outside)", "all")),
        In("OneReplicaIsNoCensus", "the census of one replica is a count", new(
            typeof(QuorumPage), "TryCountAllAsync", "quorum.IsMet(NodeSet.Of(same.Select(answer => answer.From)))",
            "quorum.Members.Count > 0")),
        In("DifferentTombstonesAreNoCensus", "a census leaves out the ballots of tombstones", new(
            typeof(KeyCensus), "Of", "HashOf(key, accepted, 0)", "HashOf(key, Ballot.None, 1)")),
        In("ALockIsNoCensus", "a census with a lock is a count", new(
            typeof(QuorumPage), "TryCountAllAsync", "{ Locks: 0 }", "{ }")),
        In("ABlockHasTheLastWrite", "the digest of a block leaves out the ballots", new(
            typeof(SnapshotBlock), "AddEntry", "EntryCodec.Write(_heads, row.Accepted);", "")),
        In("ABlockResolvesALock", "a block has a locked entry as it is", new(
            typeof(SnapshotBlock), "AddEntry", "entry?.Lock is not null", "_highest < 0")),
        new("the digest of all rows leaves out the ballots", 3, new Edit(
            typeof(KeyCensus), "HeadOf", "row.Accepted", "Ballot.None"))
        {
            Check = typeof(VoterChangeScenarios).FullName!,
            Theme = "same-keys",
        },
    ];

    private static Mutant In(string scenario, string name, Edit edit) =>
        new(name, 1, edit) { Check = typeof(DigestScenarios).FullName!, Theme = scenario };
}
