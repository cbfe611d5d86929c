using OrleansKv.Consensus;
using OrleansKv.Replication.Deletion;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Histories;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Transactions;
using OrleansKv.Replication.Watching;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of histories and of a full node (rules R111, R130 to R139, R142 to R145).</summary>
internal static class HistoryMutants
{
    private static readonly Edit ForgetsEarlierMembers =
        new(typeof(Batch), "Written", "write.ValuesBefore.ElementAtOrDefault(index++)", "write.Written");

    private static readonly Edit ReadsItsOwnReplica = new(
        typeof(KeyHistories), "VisibleAsync", "var read = await ChosenAsync();",
        """
        var own = await replicas.Links[0].AskAsync(new Request.Read(key, 1, default), replicas);
        if (own is Reply.StaleEpoch current)
            own = await replicas.Links[0].AskAsync(new Request.Read(key, current.Epoch, default), replicas);
        var read = own is Reply.ReadAnswer answer ? new ProvenEntry(answer.Entry) : null;
        """);

    private static readonly Edit ReportsNoGap =
        new(typeof(RevisionTrail), "EventsOf", "previous > 0 &&", "previous < 0 &&");

    private static readonly Edit FollowsNoPeer =
        new(typeof(PeerFeeds), "Needed", "< DiskRoom.Full", "<= DiskRoom.Exhausted");

    public static IEnumerable<Mutant> All =>
    [
        AtRandom("a history has only the last change of an accept", new(
            typeof(Batch), "Next", "before, applied, policy", "_start, applied, policy")),
        AtRandom("among random changes, a history lacks the earlier values of a group", ForgetsEarlierMembers),
        AtRandom("among random changes, a history is read from one replica", ReadsItsOwnReplica),
        AtRandom("among random changes, a watch skips what a history lacks", ReportsNoGap) with
        {
            Theme = HistoryRun.Watched,
        },
        Wrong("a stale policy trims a history", "AStaleChangeTrimsNothing",
            new(typeof(HistoryRules), "RuleOf", "!(offered?.Version >= met.Version)", "offered is null")),
        Wrong("a policy is acknowledged before the other nodes have it", "EveryNodeKnowsAnAcknowledgedPolicy",
            new(typeof(PolicyEdits), "IsUsedByAll", ">= version", ">= 0")),
        Wrong("a policy does not wait for the lease of a silent node", "ANodeThatWasCutOffKnowsIt",
            new(typeof(PolicyEdits), "IsUsedByAll", "link => link", "link => !link.IsReachable || link")),
        Wrong("a copy of the policies never runs out", "ANodeThatWasCutOffKnowsIt",
            new(typeof(PolicyCopy), "Leased", "< Lease", "< Lease * 100")),
        Wrong("a pong with newer policies renews the lease", "ANodeThatWasCutOffKnowsIt",
            new(typeof(PolicyCopy), "SeenAt", "|| report.Stored > version", "")),
        Wrong("a node starts with a lease", "ARestartedNodeKnowsIt",
            new(typeof(PolicyCopy), "_copy", "ConfirmedAt: null", "time.GetTimestamp()")),
        Wrong("a history is read from one replica", "AReadShowsNothingThatOnlyOneReplicaHas", ReadsItsOwnReplica),
        Wrong("a history ignores a committed write", "AReadSeesThroughALock",
            new(typeof(KeyHistories), "VisibleAsync", "{ Lock: not null }", "{ Lock.Span: 0 }")),
        Wrong("an overdue revision is shown", "OverdueRevisionsAreHiddenAndTrimmed",
            new(typeof(HistoryRules), "Visible", "offered, now)", "offered, 0)")),
        Wrong("a revision ages from when it was written", "OverdueRevisionsAreHiddenAndTrimmed",
            new(typeof(HistoryRules), "OverdueAt", "history.OldestReplacedAt", "history.Past.Oldest.Time")),
        Wrong("a history is not trimmed after a restart", "OverdueRevisionsAreHiddenAndTrimmed",
            new(typeof(ChangedKey), "Of", "or { HasPast: true }", "")),
        Wrong("new policies trim no idle key", "AnEndedPolicyTakesItsHistories",
            new(typeof(Expirer), "Step", "_walk.Restart();", "")),
        Wrong("a purge does not wait for a lock", "APurgeWaitsForALock",
            new(typeof(Batch), "Trim", "Entry.Lock is not null", "Counter < 0")),
        Wrong("a getdel drops the history", "TakesKeepTheHistory",
            new(typeof(Batch), "Write", "attempt.HistoryLoss",
                "change.Kind == ChangeKind.GetAndDelete ? HistoryCut.Taken : attempt.HistoryLoss")),
        Wrong("a delete keeps its value on full disks", "AFullDiskTakesADeleteAndAPurge",
            new(typeof(PolicyReader), "Covered", "HistoryCut.FullDisk", "HistoryCut.None")),
        Wrong("a deleted key is erased with its history", "ADeletedKeyIsErasedAfterItsHistory",
            new(typeof(Entry), "IsVacant", "&& !HasPast", "")),
        Wrong("a record brings no policy", "AGroupKeepsEachMember",
            new(typeof(GroupDecision), "PolicyOf", "policy.Keeps ||", "")),
        Wrong("a history lacks the earlier values of a group", "AGroupKeepsEachMember", ForgetsEarlierMembers),
        Wrong("a backup leaves out the histories of deleted keys", "ABackupRestoresHistories",
            new(typeof(BackupEntries), "ToBackup", ", HasPast: false", "")),
        Wrong("a restore replaces the history of a deleted key", "ARestoreLeavesALivingHistory",
            new(typeof(HistoryRules), "Restored", "&& !entry.HasPast", "")),
        Wrong("a watch skips what a history lacks", "AWatchResumesBetweenRevisions", ReportsNoGap),
        Wrong("a token passes a key before its last revision", "AWatchResumesBetweenRevisions", new(
            typeof(FeedFollower), "NextAsync", "foreach (var revision in",
            "cursor.Advance(change.Change); foreach (var revision in")),
        Wrong("a wider policy shows hidden revisions again", "AWiderPolicyShowsNothingAgain",
            new(typeof(PolicyEdits), "WriteAsync", "!= trimmed && edited", "< trimmed && edited")),
        Wrong("a watch judges a restored revision by its time", "AWatchDeliversARestoredRevision",
            new(typeof(RevisionTrail), "LastBeforeWatch", "? before : last", "? last : last")),
        Wrong("a watch misses the changes that a restore replaced", "AWatchReportsWhatARestoreReplaced",
            new(typeof(RevisionTrail), "LastChangeBetween", "before <= after + 1", "before > 0")),
        Wrong("a listing of histories skips runs that have some", "OnlyListingsOfHistoriesReadDeletedKeys",
            new(typeof(RunFinder), "ExtendAsync", "histories.Count > 0", "histories.Count < 0")),
        AtRandom("among random changes, a full node watches only its replica", FollowsNoPeer) with
        {
            Check = typeof(ShellRun).FullName!,
            Seeds = 200,
            Theme = "full-watches",
        },
        Full("a full node watches only its replica", "AWatchDeliversWhatItsReplicaRefuses", FollowsNoPeer),
        Full("a watch passes an undecided entry of a peer", "AWatchSettlesWhatOnePeerHas",
            new(typeof(SettlingReader), "WaitForMajorityAsync", ">= changed.Accepted", ">= Ballot.None")),
        Full("a stalled node keeps its watches", "AWatchEndsWithoutAMajority",
            new(typeof(WatchHub), "Tick", "_stalledTicks + 1", "1")),
        Full("a full replica stores every tombstone", "ATombstoneBringsNoRefusedValue",
            new(typeof(Replication.Replicas.FullDiskRules), "AddsNoValue", "entry.IsVacant", "entry.IsTombstone")),
        Full("a node that is down counts as full", "ADeleteKeepsItsHistoryDuringARestart",
            new(typeof(PolicyReader), "Covered", "link.HasRoom", "link.HasRoom && link.IsReachable")),
        Full("a purge has reached every replica that answers", "APurgeNamesTheReplicasThatItMissed",
            new(typeof(StaleReplicas), "FindAsync", ">= pair.Second", ">= Ballot.None")),
    ];

    private static Mutant Full(string name, string scenario, Edit edit) =>
        Wrong(name, scenario, edit) with { Check = typeof(FullNodeScenarios).FullName! };

    private static Mutant AtRandom(string name, Edit edit) =>
        new(name, 20, edit) { Check = typeof(HistoryRun).FullName! };

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(HistoryScenarios).FullName!, Theme = scenario };
}
