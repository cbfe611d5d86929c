using OrleansKv.Consensus;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of when a node may repeat a change whose outcome is unknown (rules R68 to R70).</summary>
internal static class FenceMutants
{
    public static IEnumerable<Mutant> OfHosts =>
    [
        new("a change without an answer is simply sent again", 100, new Edit(
            typeof(ChangeDispatcher), "CloseFenceAsync", "var closing =",
            """
            if (!clock.IsPast(deadline)) return (new Outcome.Fenced(0, fence.Epoch, default), failed);
            var closing =
            """))
        {
            Theme = "owners",
        },
        new("an attempt is applied above its fence", 300, new Edit(
            typeof(Fence), "Admits", "counter <= Counter &&", ""))
        {
            Theme = "owners",
        },
        new("a fence is closed under a term that it admits", 300, new Edit(
            typeof(ChangeDispatcher), "CloseFenceAsync", "lost.Unknown.IsForgotten ? 0 : fence.Counter", "0"))
        {
            Theme = "owners",
        },
        new("a change that the ids do not reach back to is repeated", 300, new Edit(
            typeof(EarlierAttempts), "RecallAsync", "return new(null, query.Horizon);", "return new(null, default);"),
            new Edit(typeof(EarlierAttempts), "RecallAsync", "useless < links.Length", "useless < 0"))
        {
            Theme = "owners",
        },
        new("a change is repeated although a clear took the ids", 300, new Edit(
            typeof(ChangeDispatcher), "JudgeAsync", "report.Epoch != fence.Epoch", "report.Epoch < 0"))
        {
            Theme = "owners-and-clears",
        },
        new("a change is repeated although its tombstone may be erased", 1000, new Edit(
            typeof(ChangeDispatcher), "JudgeAsync", ">= clock.Timing.Grace", "< 0"))
        {
            Theme = "owners-and-erasing",
        },
    ];

    /// <summary>What random runs rarely reach.</summary>
    public static IEnumerable<Mutant> OfProtocol =>
    [
        new("an attempt is applied in another clear epoch", 1, new Edit(
            typeof(Fence), "Admits", "&& epoch == Epoch", ""))
        {
            Check = typeof(FencedEpoch).FullName!,
        },
        new("a change is recorded with the time of its proposer alone", 1, new Edit(
            typeof(Batch), "Write", "attempt.Fence?.Mark.Milliseconds ?? 0", "0"))
        {
            Check = typeof(SlowProposerClock).FullName!,
        },
        new("a replica keeps the ids of an entry that another term overwrites", 1, new Edit(
            typeof(DroppedIds), "Add", "&& accept.Ballot.Term == row.Accepted.Term", ""))
        {
            Check = typeof(UnchosenIds).FullName!,
        },
        new("a proposer keeps the ids of an entry that may not be chosen", 1, new Edit(
            typeof(Proposer), "WriteAfterPrepare", "_batch = KeepingIds(start, NextBatch(start, now));",
            "_batch = NextBatch(start, now); DroppedIds?.Add(key, start, _batch.Entry);"))
        {
            Check = typeof(UnchosenIds).FullName!,
        },
        new("a gap in the dropped ids is skipped", 1, new Edit(
            typeof(DroppedIds), "Recall", "|| trailer.Last < horizon.Revision", ""))
        {
            Check = typeof(MissedIds).FullName!,
        },
    ];
}
