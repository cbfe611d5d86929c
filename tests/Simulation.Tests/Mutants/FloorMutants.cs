using OrleansKv.Consensus;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Restores;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong ways to raise the revision floor without a clear (rules R115 and R116).</summary>
internal static class FloorMutants
{
    public static IEnumerable<Mutant> All =>
    [
        Wrong("a raised floor has no seal", "ARaisedFloorEndsTheShareTermOfAnAbsentNode",
            new(typeof(FloorRaise), "TryAsync", "seal, floor)", "Ballot.None, floor)")),
        Wrong("a raised floor is not sent to a node that returns", "ARaisedFloorFollowsANode",
            new(typeof(FloorRaise), "DeliverAsync", "+ clock.Timing.Grace", "")),
        Wrong("a raised floor leaves tombstones below it", "ARaisedFloorLiftsTombstonesAndKeepsValues",
            new(typeof(FloorRaise), "RaiseTombstoneAsync", "entry.Revision >= floor", "entry.Revision >= 0")),
        Wrong("a raised floor lifts a locked tombstone", "ARaisedFloorWaitsForALock",
            new(typeof(Batch), "RaiseTombstone", "Entry.Lock is not null", "floor < 0")),
        Wrong("a raised floor lifts a value", "ARaisedFloorWaitsForALock",
            new(typeof(Batch), "RaiseTombstone", "!Entry.IsTombstone", "floor < 0")),
        Wrong("a raised floor drops the ids of a tombstone", "ARaisedFloorKeepsIds",
            new(typeof(Batch), "RaiseTombstone", "{ Revision = floor }", "{ Revision = floor, Applied = [] }")),
        new("a clear reads the epochs before it raises the floor", 1,
            new Edit(
                typeof(Clearing), "RunAsync",
                "revisionFloor == 0 ? new Request.AskEpoch() : new Request.RaiseFloor(revisionFloor);",
                "new Request.AskEpoch();"),
            new Edit(
                typeof(Clearing), "RunAsync", "var installed = await RetryAsync(",
                """
                ask = new Request.RaiseFloor(revisionFloor);
                if (await RetryAsync(() => HighestAsync(ask, RoundEnd(deadline)), deadline) is null)
                    return new Outcome.NotApplied("No majority of the replicas answered in time.");
                var installed = await RetryAsync(
                """))
        {
            Check = typeof(TransactionScenarios).FullName!,
            Theme = "AClearWithAFloorSharesItsEpochWithAnother",
        },
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(TransactionScenarios).FullName!, Theme = scenario };
}
