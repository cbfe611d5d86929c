using OrleansKv.Consensus;
using OrleansKv.Replication.Snapshots;
using OrleansKv.Replication.Transactions;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>Wrong readings of how transactions commit together (rules R112 to R114).</summary>
internal static class GroupMutants
{
    private static readonly Edit IgnoresEarlierMembers =
        new(typeof(GroupDecision), "Current", "write.Value, write.ExpiresAt", "entry.Value, entry.ExpiresAt");

    public static IEnumerable<Mutant> All =>
    [
        new("among random transactions, a member does not see the earlier ones", 100, IgnoresEarlierMembers)
        {
            Check = typeof(ShellRun).FullName!,
            Theme = "transactions",
        },
        Wrong("a member does not see the earlier ones", "EachMemberHasItsOwnRevisionAndReceipt", IgnoresEarlierMembers),
        Wrong("a key keeps only the last id of a group", "EachMemberHasItsOwnRevisionAndReceipt",
            new(typeof(Batch), "Written", "in write.Before", "in write.Before.Take(0)")),
        Wrong("full groups pass the lock on ahead of waiting changes", "FullGroupsDoNotStarveAPut",
            new(typeof(Proposer), "NextBatch", "&& !isCrowdedOut", "")),
        Wrong("a repeat joins the group of its first attempt", "AGroupHasNoIdTwice",
            new(typeof(TransactionGroup), "TryAdd", "member.Stamp.Change.Id == next.Stamp.Change.Id", "false")),
        Wrong("the lock of a group counts one revision", "AClearReusesNoRevisionOfAGroup",
            new(typeof(Entry), "HighestRevision", "Lock.Span", "1")),
        Wrong("a backup leaves out the writes of a group that are not released", "ABackupHoldsAGroupWhole",
            new(typeof(SnapshotMerge), "ResolveAsync", "return slot.Resolve(key, locked);",
                "return locked.Lock.Span > 1 ? locked : slot.Resolve(key, locked);")),
        Wrong("an attempt is aborted early although nothing waits", "ASlowAttemptHasItsTime",
            new(typeof(Replication.Expiry.Expirer), "EndLockAsync", ">= clock.Timing.Operation", ">= 0")),
        Wrong("a member that throws fails its group", "AMemberFailsAlone",
            new(typeof(GroupDecision), "RunAsync", "e is not OutOfMemoryException", "e is OutOfMemoryException")),
        Wrong("a slow member stays in its group", "ASlowMemberRunsAlone",
            new(typeof(GroupDecision), "RunAsync", "member.IsAlone |= clock.Now - start > Budget;", "")),
        Wrong("a member without writes is answered before the commit", "AReaderWaitsForTheCommit",
            new(typeof(GroupDecision), "DecideAsync", "Decided.Add(member);",
                "if (writes.Count == 0) return TransactionRules.Done; Decided.Add(member);")),
        Wrong("a member builds on an overdue write", "AnOverdueWriteIsNotSeen",
            new(typeof(GroupDecision), "DecideAsync", "entries.Any(storeTime.IsDue)", "_bytes < 0")),
        Wrong("a group mixes applications and ordinary keys", "ApplicationsHaveTheirOwnGroups",
            new(typeof(TransactionGroup), "TryAdd", "plan.Keys[0].IsSystem != Keys[0].IsSystem", "Keys.Count < 0")),
    ];

    private static Mutant Wrong(string name, string scenario, Edit edit) =>
        new(name, 1, edit) { Check = typeof(GroupScenarios).FullName!, Theme = scenario };
}
