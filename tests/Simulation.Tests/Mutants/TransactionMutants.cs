using OrleansKv.Consensus;
using OrleansKv.Replication.Expiry;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Transactions;
using OrleansKv.Replication.Watching;
using OrleansKv.Simulation.Shells;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of transactions (rules R89 to R102).</summary>
internal static class TransactionMutants
{
    private static readonly Edit IgnoresLock = new(
        typeof(LockResolver), "VisibleAsync", "slot.IsOpen(execution)", "slot.Revision >= 0");

    private static readonly Edit DoesNotWait =
        new(typeof(Batch), "Decide", "Entry.Lock is not null", "Entry.Epoch < 0");

    private static readonly Edit CommitsAlways = new(
        typeof(LockResolver), "Decision", "Condition.At(execution.Revision)", "Condition.Always");

    /// <summary>Mutants that show that the random runs and their checker notice damage, too.</summary>
    public static IEnumerable<Mutant> BySeeds =>
    [
        new("among random transactions, a get ignores a lock", 100, IgnoresLock) { Theme = "transactions" },
        new("among random transactions, a change ignores a lock", 100, DoesNotWait) { Theme = "transactions" },
        new("among random transactions, a commit has no condition", 100, CommitsAlways) { Theme = "transactions" },
    ];

    public static IEnumerable<Mutant> ByScenarios =>
    [
        Wrong("keys that are only compared are not locked", "ComparedKeysAreLocked",
            new(typeof(GroupExecution), "LockAsync", "index], take,",
                "index], First.MayWrite.Contains(index) ? take : null,"),
            new(typeof(GroupExecution), "LockAsync", "|| entry.Lock != take.Lock", "")),
        Wrong("a lock takes a revision", "ALockKeepsTheRevision",
            new Edit(typeof(Batch), "Take", "Entry.IsUnwritten ? 1 : 0", "1")),
        Wrong("an overdue value is locked", "AnOverdueValueIsNotLocked",
            new Edit(typeof(Batch), "Take", "take.ProposedAt.Milliseconds", "0")),
        Wrong("locks of two clear epochs are used together", "AClearSplitsNoLocks",
            new Edit(typeof(GroupExecution), "RunAsync", "entry.Epoch != _entries[0].Epoch", "entry.Epoch < 0")),
        Wrong("a commit has no condition", "AnAbortedAttemptCommitsNothing", CommitsAlways),
        Wrong("an abort deletes the slot, so that it can be erased", "AChangeWaitsForALock", new Edit(
            typeof(LockResolver), "Decision",
                "Change.Set(ids.Next(), record, Condition.At(execution.Revision))",
            "record.Bytes.IsEmpty ? Change.Delete(ids.Next()) : Change.Set(ids.Next(), record)")),
        Wrong("a failed comparison is answered without a commit", "AFailedComparisonIsProven", new Edit(
            typeof(GroupExecution), "CommitAsync", "if (hasWon is not true)",
                "if (hasWon is not true && writes.Count > 0)")),
        Wrong("an unknown commit is only read", "AnUnknownCommitIsSettled", new Edit(
            typeof(SlotPool), "DecideAsync", "if (first.Result is not Outcome.Unknown)",
            """
            if (await locks.Reader.ReadAsync(execution.SlotKey, new(clock.Now + 5)) is var read
                && !(read?.Entry?.Revision > execution.Revision))
            """),
            new Edit(
                typeof(LockResolver), "CountWait", "executions.CountWait();",
                "executions.CountWait(); public Reads.QuorumReader Reader => quorumReader;")),
        Wrong("a release ignores the base", "ALateLockWritesNothing",
            new Edit(typeof(Batch), "Release", "&& write.Base == Entry.Revision", "")),
        Wrong("a release ends any lock", "AReleaseEndsOnlyItsLock",
            new Edit(typeof(Batch), "Release", "Entry.Lock?.Execution != release.Execution", "Entry.Lock is null")),
        Wrong("a slot is reused before its keys are released", "ASlotKeepsItsRecord", new Edit(
            typeof(GroupExecution), "FinishAsync", "ReleaseAllAsync(writes)", "Task.FromResult(new[] { true })")),
        Wrong("a new process does not release what its slot holds", "ANewProcessAdoptsItsSlots",
            new Edit(typeof(SlotPool), "AdoptAsync", "state.Record.Keys.Select(", "state.Record.Keys.Take(0).Select(")),
        Wrong("a new process uses a slot at the revision that it finds", "ANewProcessAdoptsItsSlots",
            new Edit(typeof(SlotPool), "AdoptAsync", "abort = entry",
                "if (last.Slot >= 0) return entry.Revision; abort = entry")),
        Wrong("a slot without a value is aborted at its revision", "AnUnknownOpeningIsRepeated",
            new Edit(typeof(SlotPool), "AdoptAsync", "entry.IsTombstone", "entry.Revision < 0")),
        Wrong("a change does not wait for a lock", "AChangeWaitsForALock", DoesNotWait),
        Wrong("a lock is released before its abort is chosen", "AChangeWaitsForALock",
            new(typeof(LockResolver), "EndLockAsync", "slot?.IsOpen(execution) is true &&", "key.IsSystem &&"),
            new(typeof(LockResolver), "EndLockAsync", "|| slot.IsOpen(execution)",
                "|| (slot.IsOpen(execution) && !mustEnd)")),
        Wrong("a waiter never aborts an attempt by its age", "AChangeWaitsForALock",
            new(typeof(LockWait), "Tick", "now >= end", "false"),
            new(typeof(Expirer), "NoteLock", "clock.Timing.Suspicion", "clock.Timing.Operation")),
        Wrong("a release takes an accept of its own", "OneAcceptReleasesAndServes",
            new Edit(typeof(Proposer), "NextBatch", "var changes =", "if (next.IsAltered) return next; var changes =")),
        Wrong("waiting locks are served as they arrived", "OneAcceptReleasesAndServes",
            new Edit(typeof(Proposer), "AddLocks", "((LockStep.Take)proposal.Command!).Lock.Rank", "0")),
        Wrong("a waiter stays at a proposer that has lost the key", "AWaiterIsHandedBack",
            new Edit(typeof(Proposer), "HandBack", "before != held", "before == held")),
        Wrong("a watch's snapshot ignores a lock", "ASnapshotHasACommittedWrite",
            new Edit(typeof(WatchSnapshot), "CaughtUpAsync", "Revision == locked.Revision", "Revision >= 0")),
        Wrong("a get ignores a lock", "AGetSeesThroughALock", IgnoresLock),
        Wrong("a get does not read the key again", "AGetReadsAgain",
            new Edit(typeof(LockResolver), "VisibleAsync", "await again()", "new(locked)")),
        Wrong("a get reads the slot at one replica", "AGetReadsTheSlotAtAMajority", new Edit(
            typeof(LockResolver), "ReadAsync",
                "await quorumReader.ReadAsync(execution.SlotKey, deadline) is { } read",
            """
            await replicas.Links[0].AskAsync(new Request.Read(execution.SlotKey, 0, Ballot.None), replicas)
                is Reply.ReadAnswer read
            """)),
        Wrong("an overdue value under a lock is absent without its expiry", "ALockedValueExpiresThroughConsensus",
            new Edit(
            typeof(KeyOperations), "ResultOrExpireAsync", "return await ExpireAsync",
            "if (entry.Lock is not null) return new ReadResult.Absent(); return await ExpireAsync")),
        Wrong("a locked tombstone is erased", "ALockedTombstoneIsAValue",
            new Edit(typeof(Acceptor), "OnErase", "IsVacant: false", "IsTombstone: false")),
        Wrong("a listing leaves out a locked tombstone", "ALockedTombstoneIsAValue",
            new Edit(typeof(ReplicaScan), "Ballots", "!entry.IsVacant", "!entry.IsTombstone")),
        Wrong("a locked value is counted unread", "ALockedTombstoneIsAValue",
            new Edit(typeof(StoreExtensions), "HasValueIn", ", Lock: null", "")),
        Wrong("a locked row counts with its own revision", "ALockedRowCountsOneRevisionMore",
            new Edit(typeof(Entry), "HighestRevision", "Revision + Lock.Span", "Revision")),
        Wrong("locks are left to the next client", "ALockDoesNotStay",
            new Edit(typeof(ChangedKey), "Of", "{ Lock: not null } or", "")),
        Wrong("keys are read once", "KeysAreReadTwice",
            new Edit(typeof(InstantRead), "TryAsync", "states.Length == 1", "states.Length > 0")),
        Wrong("a transaction that seems outdated is never locked", "AnOutdatedTransactionOnlyReads",
            new Edit(typeof(InstantRead), "DecideAsync", "Updates.Count == 0", "Updates.Count >= 0")),
        Wrong("a repeat that seems outdated is not looked for", "AnOutdatedTransactionOnlyReads",
            new Edit(typeof(InstantRead), "DecideAsync", "plan.MayWrite.Count > 0", "plan.MayWrite.Count < 0")),
        Wrong("any two absences are equal", "EqualReadsProveAnInstant",
            new Edit(typeof(TransactionRules), "StateOf", "{ IsBlank: true }", "{ IsTombstone: true }")),
        Wrong("two reads are compared without their epochs", "EqualReadsProveAnInstant",
            new Edit(typeof(TransactionRules), "StateOf", "new(epoch,", "new(0,")),
        Wrong("two reads are compared without a time limit", "EqualReadsProveAnInstant",
            new Edit(typeof(InstantRead), "IsOneInstant", "elapsed < grace / 2 &&", "")),
        Wrong("a repeat is not looked for under the locks", "ARepeatIsAppliedOnce",
            new Edit(typeof(EarlierCommits), "Earlier", "stamp.Change.Fingerprint == 0",
                "stamp.Change.RepeatAge == TimeSpan.Zero")),
        Wrong("a repeat is applied although its id may be gone", "ARepeatIsAppliedOnce",
            new Edit(typeof(EarlierCommits), "Earlier", "stamp.MayBeDroppedBy(entries[index])", "false"),
            new Edit(typeof(EarlierCommits), "FindAsync",
                "stamp.Change.Fingerprint != 0", "stamp.Change.Fingerprint == 0")),
    ];

    private static Mutant Wrong(string name, string scenario, params Edit[] edits) =>
        new(name, 1, edits) { Check = typeof(TransactionScenarios).FullName!, Theme = scenario };
}
