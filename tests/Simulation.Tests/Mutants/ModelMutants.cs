using OrleansKv.Consensus;
using OrleansKv.Consensus.Codec;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Snapshots;
using OrleansKv.Replication.Transactions;
using OrleansKv.Replication.Watching;
using OrleansKv.Simulation.Aging;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation.Mutants;

/// <summary>The controls of the model: faults that random seeds must find in the clients' answers alone.</summary>
internal static class ModelMutants
{
    public static IEnumerable<Mutant> All => [.. OfLostWrites, .. OfWrongAnswers, .. OfTimesToLive];

    private static IEnumerable<Mutant> OfLostWrites =>
    [
        Again("an expiry deletes the revision of a local row", "stranded"),
        Again("an expiry deletes any value that expires", "stranded"),
        Again("a clear is installed without being chosen", "stranded-clears"),
        Again("the eraser acts on a key's current row, not on the one that has aged", "stays-slow") with
        {
            Check = typeof(KnobRun).FullName!,
            Seeds = 12,
        },
        Seen("a backup leaves out the keys that are locked", "transaction-backups",
            new Edit(typeof(SnapshotMerge), "ResolveAsync", "return slot.Resolve(key, locked);",
                "return locked with { Value = null, Lock = null };")),
    ];

    private static IEnumerable<Mutant> OfWrongAnswers =>
    [
        Again("a quorum read believes one replica", "stranded"),
        Again("a condition on the value holds for every value", ValueChanges.Theme),
        Again("a retried increment adds again", "repeats"),
        Again("among random transactions, a get ignores a lock", "transactions"),
        Again("a page believes its own replica", "pages"),
        Seen("a change that was sent times out as not applied", "stranded", new Edit(
            typeof(Proposal), "Abandon", "new Outcome.Unknown(reason)", "new Outcome.NotApplied(reason)")),
    ];

    private static IEnumerable<Mutant> OfTimesToLive =>
    [
        Seen("a put drops its time to live", "leases",
            Rule("new(change.Value, change.Expiry)", "new(change.Value, UnixTime.None)")),
        Seen("a put without a time to live keeps the old one", "leases", Rule(
            "new(change.Value, change.Expiry)",
            "new(change.Value, change.Expiry.IsNone ? KeptExpiry(change, entry) : change.Expiry)")),
        Seen("a touch renews nothing", "leases",
            Rule("new(entry.Value, change.Expiry,", "new(entry.Value, new(entry.ExpiresAt),")),
        Seen("an increment replaces the expiry", "leases",
            new Edit(typeof(ChangeRules), "Increment", "KeptExpiry(change, entry)", "change.Expiry")),
        Seen("a time to live is a second too long", "leases", new Edit(
            typeof(KeyOperations), "PrepareAsync", "ExpiringFrom(new(now))", "ExpiringFrom(new(now + 1000))")),
        Seen("a read expires a value early", "leases",
            new Edit(typeof(StoreTime), "IsDue", "Median.Earliest", "Median.Earliest + 200")),
        Seen("a read shows an overdue value", "stranded", new Edit(
            typeof(KeyOperations), "ResultOrExpireAsync", "!storeTime.IsDue(entry)", "entry.Revision >= 0")),
        Seen("a transaction drops a time to live", "transaction-leases",
            new Edit(typeof(TransactionRules), "Writes", "update.Expiry.Milliseconds", "0")),
        Seen("values expire early among transactions", "transaction-leases",
            new Edit(typeof(StoreTime), "IsDue", "Median.Earliest", "Median.Earliest + 60_000")),
        Seen("a change builds on an overdue value", "overdue",
            new Edit(typeof(Batch), "Decide", "attempt.FindsOverdue(Entry)", "Entry.Revision < 0")),
        Seen("a put replaces an overdue value", "overdue", new Edit(
            typeof(Batch), "Decide", "attempt.FindsOverdue(Entry)",
            "attempt.FindsOverdue(Entry) && (change.Kind != ChangeKind.Write || !change.Condition.Holds(Entry))")),
        Seen("an overdue value keeps a key from being created", "overdue", new Edit(
            typeof(KeyOperations), "ChangeAsync", "if (OverdueEntry(proposed)",
            "if (change.Condition.Kind == ConditionKind.Absent) return result; if (OverdueEntry(proposed)")),
        Seen("a touch never shortens a time to live", "leases", Rule(
            "new(entry.Value, change.Expiry,",
            "new(entry.Value, !change.Expiry.IsNone && entry.ExpiresAt > change.Expiry.Milliseconds"
            + " ? new(entry.ExpiresAt) : change.Expiry,")),
        Seen("a retry loses its time to live", "overdue", new Edit(
            typeof(KeyOperations), "PrepareAsync", "change.ExpiringFrom",
            "(change.IsRetry ? change with { TimeToLive = default } : change).ExpiringFrom")),
        Seen("a forwarded change loses its time of expiry", "leases",
            new Edit(typeof(ChangeCodec), "Write", "change.Expiry.Milliseconds", "0")),
        Seen("a backup drops the expiry of a locked key", "transaction-leases", new Edit(
            typeof(SnapshotMerge), "ResolveAsync", "slot.Resolve(key, locked)",
            "slot.Resolve(key, locked) with { ExpiresAt = 0 }")),
        Seen("a watch reports an expiry as a delete", "watched-leases",
            new Edit(typeof(WatchCursor), "NewEvent", "WatchKind.Expire", "WatchKind.Delete")),
    ];

    private static IEnumerable<Mutant> Others =>
    [
        .. StrandedMutants.All, .. AgingMutants.All, .. ReplicationMutants.Written, .. Readings.Mutants,
        .. TransactionMutants.BySeeds, .. SnapshotMutants.All,
    ];

    private static Edit Rule(string from, string to) => new(typeof(ChangeRules), "Apply", from, to);

    /// <summary>The edits of another control, which a scenario or the witness catches.</summary>
    private static Mutant Again(string name, string theme) =>
        Seen(name, theme, Others.Single(mutant => mutant.Name == name).Edits);

    private static Mutant Seen(string name, string theme, params Edit[] edits) => new($"model: {name}", 100, edits)
    {
        Check = typeof(ShellRun).FullName!,
        Theme = theme,
        IsJudgedByClients = true,
    };
}
