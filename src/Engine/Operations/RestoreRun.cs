using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Engine;

/// <summary>
/// Restores one part of a backup: creates the keys that do not exist, and counts the outcomes. Sending the same part
/// again is safe, because the keys that it has already created are recognized.
/// </summary>
/// <param name="idempotency">
/// The idempotency key of the part. All entries can share it, because operation ids are scoped to their keys.
/// </param>
internal sealed class RestoreRun(StoreEngine engine, Caller caller, Idempotency idempotency)
{
    private Outcome? _failure;

    /// <summary>
    /// Restores the entries. The node's configured size limits do not apply, because the entries may have been written
    /// through a front end that does not enforce them.
    /// </summary>
    public async Task<Result<Restored>> RunAsync(
        IReadOnlyList<BackupItem.Entry> entries, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Admin) is { } forbidden) return forbidden;
        engine.Audit.Record(caller, "restore", comesInRuns: true);
        var unlimited = caller with { Rules = FrontEndRules.Default };
        foreach (var entry in entries)
            if ((engine.RefusalOf(unlimited, entry.Key, mustExist: true) ?? RefusalOfHistory(entry)) is { } refusal)
                return refusal;
        if (idempotency.Age != TimeSpan.Zero)
            await engine.Store.NoteRetriesAsync(
                entries.Select(entry => Creation(entry.AsRestored() ?? entry)), caller.Arrival, cancellation);
        var outcomes = await engine.Admission.InBulkAsync(concurrent => RunAsync(entries, concurrent, cancellation));
        return new Restored(
            Count(Fate.Created), Count(Fate.Existing), Count(Fate.Expired), Count(Fate.Lock), _failure);

        int Count(Fate wanted) => outcomes.Count(outcome => outcome == wanted);
    }

    /// <returns>The fate of each entry, in any order.</returns>
    private async Task<Fate[]> RunAsync(
        IReadOnlyList<BackupItem.Entry> entries, int concurrent, CancellationToken cancellation)
    {
        var start = engine.Time.GetTimestamp();
        var now = engine.Time.GetUtcNow().ToUnixTimeMilliseconds();
        KeyOperation[] plain =
            [.. entries.Select(entry => new KeyOperation(entry.Key, IsPlain(entry) ? Creation(entry) : null))];
        var written = await BulkWrites.RunAsync(
            engine, caller, plain, concurrent, EngineLimits.BatchTime, cancellation);
        Fate[] fates = [.. written.OfType<Outcome>().Select(FateOf)];
        var left = await BatchSchedule.RunAsync<BackupItem.Entry, Fate>(
            [.. entries.Where((_, i) => written[i] is null)], entry => entry.Key,
            EngineLimits.BatchTime - engine.Time.GetElapsedTime(start), engine.Time,
            (entry, _, stop) => entry.IsLockClaim ? ReserveAsync(entry, stop) : RestoreAsync(entry, stop),
            _ => Fail(new Outcome.Unknown("The request took too long.")), cancellation, concurrent);
        return [.. fates, .. left];

        bool IsPlain(BackupItem.Entry entry) =>
            entry is { IsLockClaim: false, IsDeleted: false } && (entry.ExpiresAt == 0 || entry.ExpiresAt > now);
    }

    private Change Creation(BackupItem.Entry entry) => idempotency.Identify(
        entry.Key, new(default, entry.IsDeleted ? null : entry.Value, Condition.Absent)
        {
            Expiry = new(entry.ExpiresAt),
            Options = new() { IsRestore = true, SavedHistory = entry.History, IsBulk = true },
        });

    /// <summary>Reserves a free lock until its saved expiry, in place of its saved holder (rule R178).</summary>
    private async ValueTask<Fate> ReserveAsync(BackupItem.Entry claim, CancellationToken cancellation) =>
        claim.AsRestored() is { } reservation && await RestoreAsync(reservation, cancellation) == Fate.Failed
            ? Fate.Failed
            : Fate.Lock;

    private async ValueTask<Fate> RestoreAsync(BackupItem.Entry entry, CancellationToken cancellation)
    {
        if (Volatile.Read(ref _failure) is not null) return Fate.Failed;
        if (engine.Admission.IsStopping) return Fail(new Outcome.Unknown("The node is stopping."));
        var isOverdue = entry.ExpiresAt != 0 && entry.ExpiresAt <= engine.Time.GetUtcNow().ToUnixTimeMilliseconds();
        // An expired value with a history is restored for the sake of that history, and then expires again.
        if (isOverdue && entry.History.IsEmpty) return Fate.Expired;
        var key = StoreEngine.Stored(caller, entry.Key);
        var outcome = FateOf(await engine.Store.ChangeAsync(key, Creation(entry), caller.Arrival, cancellation));
        if (outcome != Fate.Failed && (entry.IsDeleted || isOverdue))
            return entry.IsDeleted ? Fate.Deleted : Fate.Expired;
        return outcome == Fate.Existing && SequenceKeys.PrefixOfHead(entry.Key.Text) is not null
            ? await AdvanceAsync(entry, cancellation)
            : outcome;
    }

    /// <summary>
    /// Raises a sequence's last position to the one in the backup. It uses a transaction, because a compare-and-set
    /// could lose to concurrent pushes forever.
    /// </summary>
    private async ValueTask<Fate> AdvanceAsync(BackupItem.Entry head, CancellationToken cancellation)
    {
        var plan = new TransactionPlan([head.Key], new HashSet<int> { 0 }, (states, _) => new(
            states[0].Value is { } current && SequenceKeys.Advances(head.Value, current)
                ? new([new(0, head.Value, states[0].Expiry)])
                : TransactionDecision.None));
        plan = plan with { Identity = plan.Identity with { Options = new() { IsRestore = true } } };
        var ended = await engine.TransactAsync(caller with { Rules = FrontEndRules.Default }, plan, cancellation);
        if (ended.Refusal is { } refusal) return Fail(new Outcome.Unknown(refusal.Message));
        return ended.Value is Outcome.Committed ? Fate.Existing : FateOf(ended.Value);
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

    private Fate FateOf(Outcome result) => result switch
    {
        Outcome.Committed => Fate.Created,
        Outcome.ConditionFailed or Outcome.IdempotencyMismatch => Fate.Existing,
        // The outcome of the part as a whole is unknown, because other entries may have been created.
        Outcome.NotApplied(var reason) => Fail(new Outcome.Unknown(reason)),
        _ => Fail(result),
    };

    private Fate Fail(Outcome result)
    {
        Interlocked.CompareExchange(ref _failure, result, null);
        return Fate.Failed;
    }

    private enum Fate
    {
        Created,
        Existing,
        Expired,

        /// <summary>A deleted key that was backed up only for its history. It is not counted.</summary>
        Deleted,

        /// <summary>A lock's holder or waiter, which is never restored.</summary>
        Lock,
        Failed,
    }
}

/// <summary>The result of restoring one part of a backup.</summary>
/// <param name="Failure">The first failure; null if every entry was created, was there already or has expired.</param>
internal sealed record Restored(int Created, int Existing, int Expired, int Locks, Outcome? Failure);
