using OrleansKv.Consensus;
using OrleansKv.Engine;
using OrleansKv.Replication.Operations;
using OrleansKv.Simulation.Retries;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of repeats, owners and full disks (rules R102 and R104 to R111).</summary>
internal static class RetryMutants
{
    public static IEnumerable<Mutant> All =>
    [
        new("there is no repeat log", 20, new Edit(
            typeof(RetryLogCopy), "IsInUse", ">= FeatureLevel.RetryLog", "< 0"))
        {
            Check = typeof(RetryRun).FullName!,
        },
        Wrong("a repeat is not noted", "AFirstAttemptArrivesLast",
            new(typeof(RetryLog), "Lacks", "change.IsRetry", "Count < 0")),
        Wrong("a repeat is applied although the log is full", "AFullLogRefusesRepeats",
            new(typeof(KeyOperations), "ChangeAsync", "log.Lacks(change)", "cluster.Clock.Now < 0")),
        Wrong("an old copy of the log is trusted", "AFirstAttemptArrivesLast",
            new(typeof(Batch), "Decide", "change.Log?.IsBehind(Entry) is true", "Counter < 0")),
        Wrong("a repeated transaction leaves no revision of the log", "AFirstAttemptArrivesLast",
            new(typeof(TransactionRules), "Writes", "stamp.NotedBy()", "0")),
        Wrong("a late repeat trusts its own age", "ARepeatArrivesLast",
            new(typeof(RetryLogCopy), "LookUp", "|| noted.Milliseconds < own.Milliseconds", "")),
        Wrong("a copy of the log outlasts a clear", "AFirstAttemptArrivesAfterAClear",
            new(typeof(RetryLogRounds), "GetRetryLogAsync", "return isEnough ?", "return isEnough || epoch > 1 ?")),
        Wrong("a clear leaves no time", "ARepeatAfterAClearIsForgotten",
            new(typeof(RetryLog), "With", "epoch > Version.Epoch ? latest :", "")),
        Wrong("a copy of the log outlasts an erased key", "AFirstAttemptArrivesAfterErasing",
            new(typeof(RetryLogCopy), "Current", "< timing.Grace / 2", ">= 0")),
        Wrong("the dropped ids are not asked for a client's repeat", "ARepeatOnABusyKeyHasAnOutcome",
            new(typeof(EarlierAttempts), "FindAsync", "change.Log is null", "change.IsRetry")),
        Wrong("the changes during a recall are overlooked", "ARepeatOnABusyKeyHasAnOutcome",
            new(typeof(Batch), "IsRuledOut", "if (Entry.Since >", "if (Counter > 0) return true; if (Entry.Since >")),
        Wrong("a key that may not have been written proves a transaction", "AQuietKeyProvesATransaction",
            new(typeof(Transactions), "HasNotRun", "!MayFindNothing(step.Change!) &&", "")),
        Wrong("a key of one list proves the other", "AQuietKeyProvesATransaction",
            new(typeof(Transactions), "Plan", "&& HasNotRun(request.Else, isUntouched)", "")),
        Wrong("every key keeps every returned value", "AReturnedValueStaysWithItsKey",
            new(typeof(NodeStore), "JoinsReceipts", ">= FeatureLevel.SplitReceipts", "< 0")),
        Wrong("a full disk refuses the repeat of a committed transaction", "AFullDiskAnswersRepeats",
            new(typeof(Coordinator), "RunAsync", "WriteResult.InsufficientStorage or", "")),
        Wrong("a node without grains never turns to the owner", "TransactionsDoNotStarveAPut",
            new(typeof(Forwarding), "ChangeAsync", "if (owner == cluster.Self)",
                "if (owners.ActiveSilos.IsEmpty || owner == cluster.Self)")),
        Wrong("a full disk refuses a release", "OneFullDiskTakesARelease",
            new(typeof(Replication.Replicas.Replica), "NeedsRoom", "row?.Entry?.Lock is not null ||", "")),
        Wrong("full disks refuse what was begun", "FullDisksFinishWhatWasBegun",
            new(typeof(Replication.Replicas.Replica), "NeedsRoom", "|| isBegun", "")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(RetryScenarios).FullName!, Theme = scenario };
}
