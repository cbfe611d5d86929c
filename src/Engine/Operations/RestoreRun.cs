using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Engine;

/// <summary>
/// Creates the entries of one part of a backup whose keys do not exist, and counts what became of them. The same part
/// can be sent again: what was created by then is recognized.
/// </summary>
/// <param name="idempotency">Shared by all entries: ids are scoped to their keys.</param>
public sealed class RestoreRun(StoreEngine engine, Caller caller, Idempotency idempotency)
{
    private WriteResult? _failure;

    /// <summary>A backup holds what any door has stored, so the node's own limits do not apply.</summary>
    public async Task<Result<Restored>> RunAsync(
        IReadOnlyList<BackupItem.Entry> entries, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Admin) is { } forbidden) return forbidden;
        engine.Audit.Record(caller, "restore", comesInRuns: true);
        var unlimited = caller with { Rules = DoorRules.Default };
        foreach (var entry in entries)
            if ((engine.RefusalOf(unlimited, entry.Key, mustExist: true) ?? RefusalOfHistory(entry)) is { } refusal)
                return refusal;
        if (idempotency.Age != TimeSpan.Zero)
            await engine.Store.NoteRetriesAsync(entries.Select(Creation), cancellation);
        var fates = await engine.Admission.InBulkAsync(concurrent => BatchSchedule.RunAsync(
            entries, entry => entry.Key, EngineLimits.BatchTime, engine.Time,
            (entry, _, stop) => RestoreAsync(entry, stop),
            _ => Fail(new WriteResult.Unknown("The request took too long.")), cancellation, concurrent));
        return new Restored(Count(Fate.Created), Count(Fate.Existing), Count(Fate.Expired), _failure);

        int Count(Fate wanted) => fates.Count(fate => fate == wanted);
    }

    private Change Creation(BackupItem.Entry entry) => idempotency.Identify(
        entry.Key, new(default, entry.IsDeleted ? null : entry.Value, Condition.Absent)
        {
            Expiry = new(entry.ExpiresAt),
            IsRestore = true,
            SavedHistory = entry.History,
            IsBulk = true,
        });

    private async ValueTask<Fate> RestoreAsync(BackupItem.Entry entry, CancellationToken cancellation)
    {
        if (Volatile.Read(ref _failure) is not null) return Fate.Failed;
        var isOverdue = entry.ExpiresAt != 0 && entry.ExpiresAt <= engine.Time.GetUtcNow().ToUnixTimeMilliseconds();
        // An overdue value that has a history is stored for that, and expires again.
        if (isOverdue && entry.History.IsEmpty) return Fate.Expired;
        var key = StoreEngine.Stored(caller, entry.Key);
        var fate = FateOf(await engine.Store.ChangeAsync(key, Creation(entry), cancellation));
        if (fate != Fate.Failed && (entry.IsDeleted || isOverdue)) return entry.IsDeleted ? Fate.Deleted : Fate.Expired;
        return fate == Fate.Existing && SequenceKeys.PrefixOfHead(entry.Key.Text) is not null
            ? await AdvanceAsync(entry, cancellation)
            : fate;
    }

    /// <summary>
    /// Moves the head of a sequence up to its saved position. A compare-and-set could lose to busy pushes forever.
    /// </summary>
    private async ValueTask<Fate> AdvanceAsync(BackupItem.Entry head, CancellationToken cancellation)
    {
        var plan = new TransactionPlan([head.Key], new HashSet<int> { 0 }, (states, _) => new(
            states[0].Value is { } current && SequenceKeys.Advances(head.Value, current)
                ? new([new(0, head.Value, states[0].Expiry)])
                : TransactionDecision.None));
        var ended = await engine.TransactAsync(caller with { Rules = DoorRules.Default }, plan, cancellation);
        if (ended.Refusal is { } refusal) return Fail(new WriteResult.Unknown(refusal.Message));
        return ended.Value is WriteResult.Committed ? Fate.Existing : FateOf(ended.Value);
    }

    private static Refusal.Invalid? RefusalOfHistory(BackupItem.Entry entry)
    {
        try
        {
            if (!entry.History.IsEmpty) _ = EntryHistory.FromBackup(entry.History.Span);
            return null;
        }
        catch (CodecException e)
        {
            return new($"The history of '{entry.Key}' is not valid. {e.Message}");
        }
    }

    private Fate FateOf(WriteResult result) => result switch
    {
        WriteResult.Committed => Fate.Created,
        WriteResult.ConditionFailed or WriteResult.IdempotencyMismatch => Fate.Existing,
        // For the part as a whole it is no more than unknown: other entries may have been created.
        WriteResult.NotApplied(var reason) => Fail(new WriteResult.Unknown(reason)),
        _ => Fail(result),
    };

    private Fate Fail(WriteResult result)
    {
        Interlocked.CompareExchange(ref _failure, result, null);
        return Fate.Failed;
    }

    private enum Fate
    {
        Created,
        Existing,
        Expired,

        /// <summary>The key was saved for its history alone, and is not counted.</summary>
        Deleted,
        Failed,
    }
}

/// <param name="Failure">The first; null if every entry was created, was there already or has expired.</param>
public sealed record Restored(int Created, int Existing, int Expired, WriteResult? Failure);
