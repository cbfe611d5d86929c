using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Replication.Retries;
using OrleansKv.Replication.Routing;
using OrleansKv.Replication.Transactions;
using OrleansKv.Simulation.Retries;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of retries, owners and full disks (rules R102 and R104 to R111).</summary>
internal static class RetryMutants
{
    /// <summary>Rule R125 would hide most of the damage of a wrong rule about the age of a retry.</summary>
    public static Edit WithoutKeptIds => new(typeof(Batch), "Dropped", "!change.Id.IsFromClient", "Counter >= 0");

    public static IEnumerable<Mutant> All =>
    [
        new("changes ignore the retry log", 20, new Edit(
            typeof(RetryGuard), "UsesLog", "!key.IsClusterMetadata", "key.Text.Length < 0"))
        {
            Check = typeof(RetryRun).FullName!,
        },
        .. ClockMutants.OfSteps,
        Wrong("a retry is not noted", "AFirstAttemptArrivesLast",
            new(typeof(RetryLog), "Lacks", "change.IsRetry", "_runs.Length < 0")),
        Wrong("a retry is applied although the log is full", "AFullLogRefusesRetries",
            new(typeof(RetryGuard), "LookUpAsync", "log.Lacks(attempt.Change)", "seen.Length < 0")),
        Wrong("an old copy of the log is trusted", "AFirstAttemptArrivesLast",
            new(typeof(Batch), "Decide", "attempt.Log?.IsBehind(Entry) is true", "Counter < 0")),
        Wrong("a retried transaction leaves no revision of the log", "AFirstAttemptArrivesLast",
            new(typeof(TransactionRules), "Writes", "stamp.NotedBy()", "0")),
        Wrong("a late retry trusts its own age", "ARetryArrivesLast",
            new(typeof(RetryDates), "LookUp", "|| noted.Milliseconds < own.Milliseconds", "")),
        Wrong("a copy of the log outlasts a clear", "AFirstAttemptArrivesAfterAClear",
            new(typeof(RetryLogRounds), "GetAsync", "return isEnough ?", "return isEnough || epoch > 1 ?")),
        Wrong("a clear leaves no time", "ARetryAfterAClearIsForgotten",
            new(typeof(RetryLogPage), "Header", "epoch > Version.Epoch ? latest :", "")),
        Wrong("a copy of the log outlasts an erased key", "AFirstAttemptArrivesAfterErasing",
            new(typeof(RetryLogCopy), "Current", "< clock.Timing.Grace / 2", ">= 0")),
        Wrong("the dropped ids are not asked for a client's retry", "ARetryOnABusyKeyHasAnOutcome",
            new(typeof(EarlierAttempts), "FindAsync", "attempt.Log is null", "change.IsRetry")),
        Wrong("the changes during a recall are overlooked", "ARetryOnABusyKeyHasAnOutcome",
            new(typeof(Batch), "IsRuledOut", "if (Entry.Since >", "if (Counter > 0) return true; if (Entry.Since >"),
            WithoutKeptIds),
        Wrong("a node reads only the head of the log", "ANodeReadsTheSegmentsThatItMissed",
            new(typeof(RetryLogUpdate), "ReadAsync", "revision > log.Version.Revision", "revision < 0")),
        Wrong("a head is replaced without a segment", "ANodeReadsTheSegmentsThatItMissed",
            new(typeof(RetryLogUpdate), "WriteAsync", "head.Count > 0 &&", "head.Count < 0 &&")),
        Wrong("a head is replaced although it has grown", "ManyRetriesShareSmallWrites",
            new(typeof(RetryLogUpdate), "ReplaceAsync", "head.Unchanged", "Condition.Always"),
            new Edit(typeof(RetryLogPage), "NotesFrom", "Count - first", "Math.Max(0, Count - first)")),
        Wrong("a head grows without end", "ManyRetriesShareSmallWrites",
            new(typeof(RetryLogUpdate), "WriteAsync", "&& !isLong", "")),
        Wrong("the first notes of a new head are taken for known", "ManyRetriesShareSmallWrites",
            new(typeof(RetryLog), "After", "&& page.Previous == Head.Previous ? Head.Count",
                "? Math.Min(Head.Count, page.Count)")),
        Wrong("notes are appended to the value of level 4", "TheNotesOfLevel4AreKept",
            new(typeof(RetryLogUpdate), "WriteAsync", "head.IsSegmented &&", "")),
        Wrong("a retry without a note fails its group", "AFullLogRefusesRetries",
            new(typeof(SequenceWriter), "CommitAsync", "group.Count > 1 &&", "group.Count < 0 &&")),
        Wrong("a full disk takes notes", "AFullDiskAnswersRetries",
            new(typeof(RetryLogUpdate), "RunAsync", "change.IsDelete ||", "change.IsRetry ||")),
        Wrong("a change trusts its age, and overlooks the kept ids", "AKeptIdIsFoundWhateverItsAge",
            new(typeof(Batch), "Dropped", "DroppedIds?.Find(Key, attempt, _start)", "null")),
        Wrong("a transaction trusts its age, and overlooks the kept ids", "AKeptIdIsFoundWhateverItsAge",
            new(typeof(EarlierCommits), "FindAsync", "stamp.Change.Fingerprint != 0", "stamp.Change.Fingerprint == 0")),
        Wrong("an id that the same batch has dropped is overlooked", "AnIdIsFoundAsSoonAsItIsDropped",
            new(typeof(Batch), "Dropped", "Entry.Since > _start.Since", "Counter < 0")),
        Wrong("a pause does not count in the age of a retry", "APauseCountsInTheAgeOfARetry",
            new(typeof(RetryDates), "WithSentAfter", "+ pauses.Stall", "")),
        Wrong("a retry is dated across a step of the time", "AllClocksStepForward",
            new(typeof(RetryDates), "WithSentAfter", "|| steps.HasSteppedWithin(age)", ""),
            new Edit(typeof(RetryDates), "MayBeMisdated", "now.Earliest - date - AgeSlack", "0")),
        Wrong("the date of a note outlasts a step back", "ANoteOutlivesAStepBack",
            new(typeof(RetryDates), "LookUp", "own.IsNone && !noted.IsNone &&", "own.Milliseconds < 0 &&"),
            ClockMutants.IgnoresTheNote),
        Wrong("a retry is dated before the clocks are measured again", "OneClockSteps",
            new(typeof(RetryDates), "DateAsync", "await clockWait.UntilKnownAsync(deadline);", "")),
        Wrong("a key that may not have been written proves a transaction", "AQuietKeyProvesATransaction",
            new(typeof(Transactions), "HasNotRun", "!MayFindNothing(step) &&", "")),
        Wrong("a key of one list proves the other", "AQuietKeyProvesATransaction",
            new(typeof(Transactions), "Plan", "&& HasNotRun(request.Else, isUntouched)", "")),
        Wrong("every key keeps every returned value", "AReturnedValueStaysWithItsKey",
            new(typeof(Transactions), "WithReceipts", "_ => false", "_ => true")),
        Wrong("a full disk refuses the retry of a committed transaction", "AFullDiskAnswersRetries",
            new(typeof(Coordinator), "RunAsync", "Outcome.InsufficientStorage or", "")),
        Wrong("a node without grains never turns to the owner", "TransactionsDoNotStarveAPut",
            new(typeof(OwnerClient), "ChangeAsync", "if (owner == replicas.Self)",
                "if (owners.ActiveSilos.IsEmpty || owner == replicas.Self)")),
        Wrong("a full disk refuses a release", "OneFullDiskTakesARelease",
            new(typeof(Replication.Replicas.FullDiskRules), "RefusedFrom", "row?.Entry?.Lock is not null ||", "")),
        Wrong("full disks refuse what was begun", "FullDisksFinishWhatWasBegun",
            new(typeof(Replication.Replicas.FullDiskRules), "RefusedFrom", "|| isBegun", "")),
        Wrong("a change keeps no receipt", "AReceiptOutlivesTheIdsOfItsKey",
            new(typeof(Replication.NodeStore), "ChangeAsync", "if (change.KeepsReceipt)", "if (start < 0)")),
        Wrong("a rejection leaves no receipt", "ARejectionIsRepeated",
            new(typeof(EarlierCommits), "AnswerIn", "receipt.Find(RejectionId(request)) ??", "")),
        Wrong("a missing receipt rules out a retry with an age", "BothKindsOfAttemptFindEachOther",
            new(typeof(Receipts), "TransactAsync", "plan.Identity.RepeatAge == TimeSpan.Zero", "receipt > 0")),
        Wrong("a delete on a full disk leaves no receipt", "AFullDiskTakesADeleteOnce",
            new(typeof(Receipts), "DeleteOnFullDisksAsync", "result is not Outcome.Committed", "key != default")),
        Wrong("each attempt of a command claims the version that it sees", "ALateAttemptLeavesALaterPolicyAlone",
            new(typeof(CommandReceipt), "ClaimAsync", "|| (!isAlone && Version != version)", "")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit, params Edit[] more) =>
        new(name, 1, [edit, .. more]) { Check = typeof(RetryScenarios).FullName!, Theme = scenario };
}
