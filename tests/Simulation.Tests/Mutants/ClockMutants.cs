using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Watching;
using OrleansKv.Simulation.Retries;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of whose clock decides about expiry, and of steps (R46 to R48, R148 to R152).</summary>
internal static class ClockMutants
{
    public static Edit IgnoresTheNote =>
        new(typeof(RetryDates), "LookUp", "> attempt.LastSentBy.Milliseconds", "< 0");

    public static IEnumerable<Mutant> All =>
    [
        new("one clock decides what has expired", 100, new Edit(
            typeof(StoreTime), "IsDue", "entry.IsOverdue(Median.Earliest)", "entry.IsOverdue(OwnUnixNow)"))
        {
            Theme = "clocks",
        },
        new("a change that expires a value on its way asks no other clock", 200, new Edit(
            typeof(KeyOperations), "OverdueEntry", "&& storeTime.IsDue(entry)",
            "&& entry.IsOverdue(storeTime.OwnUnixNow)"))
        {
            Theme = "clocks",
        },
        new("a batch that expires and writes in one accept asks no other clock", 200,
            new Edit(typeof(KeyOperations), "ChangeAsync", "Math.Min(began, storeTime.Median.Earliest)",
                "storeTime.OwnUnixNow"),
            new Edit(
                typeof(Batch), "Decide", "if (attempt.FindsOverdue(Entry))",
                """
                if (attempt.FindsOverdue(Entry)) Entry = Entry with { Value = null, ExpiresAt = 0 };
                if (attempt.FindsOverdue(Entry))
                """))
        {
            Theme = "clocks",
        },
        new("a time to live counts by the clock of the proposer", 100, new Edit(
            typeof(ClockWait), "UntilKnownAsync", "{ IsKnown: true, Latest: var now }) return now;",
            "{ IsKnown: true }) return storeTime.OwnUnixNow;"))
        {
            Theme = "clocks",
        },
        new("a time to live counts from the slower of two clocks", 500, new Edit(
            typeof(ClockWait), "UntilKnownAsync", "{ IsKnown: true, Latest: var now }",
            "{ IsKnown: true, Earliest: var now }"))
        {
            Theme = "clocks",
        },
        new("the other clocks are measured against the time of day of this node", 200, new Edit(
            typeof(PeerClock), "Steady", "(long)time.GetElapsedTime(_started).TotalMilliseconds",
            "time.GetUtcNow().ToUnixTimeMilliseconds()"))
        {
            Theme = "clocks",
        },
    ];

    public static IEnumerable<Mutant> OfSteps =>
    [
        new("steps: none is noticed among random retries", 20, new Edit(
            typeof(ClockSteps), "Measure", "contradiction <= ClockCheck.Tolerance", "after > 0"))
        {
            Check = typeof(RetryRun.WithSteps).FullName!,
        },
        Wrong("the time of day measures a downtime", "AllNodesAreDownDuringAStep",
            new(typeof(ClockSteps), "EarliestWithoutDowntime", "watched > milliseconds", "watched >= 0")),
        Wrong("a restart forgets the last one", "ARestartKeepsAStep",
            new(typeof(ClockSteps), "Restore", "Monotonic - saved?.SinceStep", "null")),
        Wrong("every downtime counts as zero", "ARestartIsNoStep",
            new(typeof(ClockSteps), "EarliestWithoutDowntime", "elapsed >= 0", "elapsed < 0")),
        Wrong("a retry that waits keeps its date", "TheTimeStepsWhileARetryWaits",
            new(typeof(Batch), "Decide", "Clock?.MayBeMisdated(change) is true", "Counter < 0")),
        Wrong("an id is recorded before its note", "IdsAndClearsFollowTheirNotes", IgnoresTheNote),
        Wrong("segments expire by the new time", "NotesOutliveAStepForward",
            new(typeof(Expirer), "DueEntry", "at > _retryLog.ExpiryTime", "at < 0")),
        Wrong("times are lowered without a wait", "FutureIdsHeal",
            new(typeof(ClockAgreement), "CorrectionOf", "return isSteady &&", "return")),
        Wrong("times are backdated although a clock was not watched", "AnUnseenClockMayBeAhead",
            new(typeof(FutureTimes), "Lowered", "if (!hasWatchedAllClocks) changedBy = now;", "")),
        Wrong("a revision ages only from its successor", "AHistoryRecovers",
            new(typeof(EntryHistory), "OldestReplacedAt", "next <= Current.Time", "next >= 0")),
        Wrong("a watch of histories continues", "AWatchOfHistoriesResyncs",
            new(typeof(WatchCursor), "SpansAStepBack", "_trail is not null", "_trail is { Position.From: < 0 }")),
        Wrong("two clocks that disagree decide immediately", "AStartingNodeWaitsForTheThirdClock",
            new(typeof(ClockWait), "UntilKnownAsync", "!awaitsThird &&", "")),
        Wrong("two clocks decide while the third is slow to answer", "AStartingNodeWaitsForASlowClock",
            new(typeof(ClockAgreement), "IsPremature", "< WaitForLiveVoter", "< 0")),
        Wrong("a frozen clock also counts for a dead node", "AFrozenClockDoesNotCountForADeadNode",
            new(typeof(PeerClock), "NoteShift", "shifts.Add();", "")),
        Wrong("a slewed clock also counts for a dead node", "AFastClockDoesNotCountForADeadNode",
            new(typeof(PeerClock), "NoteShift", "Math.Max(min, minLead), Math.Min(max, maxLead)", "minLead, maxLead")),
        Wrong("the clock of a dead node never counts", "ADeadNodeOutvotesAClockThatIsSet",
            new(typeof(PeerClock), "Read", "last.Shifts != shifts.Count", "true")),
        Wrong("a slew counts against the youngest retries", "ASlewedNodeServesRetries",
            new(typeof(ClockSteps), "HasSteppedWithin", "&& !_recent.AreSteadySince(Monotonic - milliseconds)", "")),
        Wrong("a freeze is none", "AFreezeCountsAsAStep",
            new(typeof(RecentLeads), "AreSteadySince", "most - least <= ClockCheck.Tolerance", "true")),
        Wrong("the arrival of a proxy's copy dates a retry", "AProxyResendsAFirstAttempt",
            new(typeof(RetryDates), "WithSentAfter", "reported > sentBy + ClockSlack ? 0 :", "")),
        Wrong("locks stay queued for the old time", "LeasesAndLocksEndAfterAStepBack",
            new(typeof(Expirer), "Step", "|| stepsBack != _stepsBack", "")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new($"steps: {name}", 10, edit) { Check = typeof(WrongTimeScenarios).FullName!, Theme = scenario };
}
