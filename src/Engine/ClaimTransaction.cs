using System.Text;

namespace OrleansKv.Engine;

/// <summary>
/// Commits a group of claims as one transaction. Each claim moves a due job to a new key, which names the end of its
/// lease. No key of a job ever returns, so only one claim can move it, and the receipt of an earlier claim names a key
/// that is gone.
/// </summary>
/// <param name="jobs">The keys that were found due: at least one for each claim.</param>
internal sealed class ClaimTransaction(
    StoreEngine engine, Caller caller, string queue, List<PendingClaim> claims, List<ListedKey> jobs)
{
    /// <summary>The most claims in one transaction. Each needs up to four keys.</summary>
    public const int MaxClaims = Limits.SmallTransactionKeys / 4;

    private readonly OrderedDictionary<Key, int> _indexes = [];

    /// <summary>The result of each claim in the latest decision; null if another worker has got its job.</summary>
    private readonly ClaimOutcome?[] _results = new ClaimOutcome?[claims.Count];

    /// <summary>
    /// Names the key whose tombstone records the job of a claim for its retries, as that of a push records its
    /// position. Every attempt locks it, so two attempts cannot both get a job.
    /// </summary>
    /// <returns>Null if the claim has no idempotency key.</returns>
    public static Key? ReceiptKeyOf(ClaimRequest request) => request.IdempotencyKey is { } text
        ? SequenceTransaction.ReceiptKeyOf(Key.From(request.Queue), $"claim {text}")
        : null;

    /// <summary>The key to which an earlier attempt has moved a job; null if the receipt key records none.</summary>
    public static JobKey? EarlierIn(KeyState receiptKey) =>
        receiptKey.Receipt is { } stored ? JobKey.Parse(Encoding.UTF8.GetString(stored.Bytes.Span)) : null;

    /// <summary>Runs the transaction, and answers all claims except those whose job was gone.</summary>
    /// <returns>False if a job was gone.</returns>
    public async Task<bool> RunAsync()
    {
        var ended = await CommitAsync();
        foreach (var (claim, result) in claims.Zip(_results))
            if (ended.Refusal is { } refusal) claim.SetResult(refusal);
            else if (ended.Value is not Outcome.Committed) claim.SetResult(new ClaimOutcome(ended.Value));
            else if (result is not null) claim.SetResult(result);
        return claims.TrueForAll(claim => claim.Task.IsCompleted);
    }

    private async Task<Result<Outcome>> CommitAsync()
    {
        var now = engine.Now();
        if (now.Refusal is { } refusal) return refusal;
        Move[] moves = [.. claims.Zip(jobs, (claim, job) => MoveOf(claim, job.Key, now.Value))];
        var plan = new TransactionPlan(
            [.. _indexes.Keys], _indexes.Values.ToHashSet(), (states, _) => new(Decide(moves, states)));
        var started = engine.Time.GetTimestamp();
        var ended = await engine.TransactAsync(
            caller with { Arrival = Arrival.Now(engine.Time) }, plan, CancellationToken.None);
        foreach (var job in jobs.Take(claims.Count)) engine.Admission.Measured(started, job.Entry.Value.Bytes.Length);
        return ended;
    }

    private Move MoveOf(PendingClaim claim, Key source, UnixTime now)
    {
        var before = JobKey.Parse(source.Text) is { } parsed && parsed.Queue == queue ? parsed : null;
        var attempt = Math.Min(before?.Attempts ?? 0, int.MaxValue - 1) + 1;
        var target = new JobKey(
            queue, attempt < claim.Request.MaxAttempts ? JobFolder.Claimed : JobFolder.Dead,
            now.Add(claim.Request.Lease), attempt, engine.NextTag(), before?.Name ?? JobKey.NameOf(queue, source));
        return new(
            target, IndexOf(source), IndexOf(target.Key),
            before?.Folder == JobFolder.Claimed ? IndexOf(before.ExtensionKey) : null,
            claim.ReceiptKey is { } receipt ? IndexOf(receipt) : null);
    }

    private int IndexOf(Key key)
    {
        _indexes.TryAdd(key, _indexes.Count, out var index);
        return index;
    }

    private TransactionDecision Decide(Move[] moves, IReadOnlyList<KeyState> states)
    {
        var updates = new List<KeyUpdate>();
        foreach (var (i, move) in moves.Index())
        {
            _results[i] = null;
            if (move.Receipt is { } recorded && EarlierIn(states[recorded]) is { } earlier)
            {
                _results[i] = new() { Earlier = earlier };
                continue;
            }
            if (states[move.Source] is not { Value: { } value, Expiry: var expiry }) continue;
            updates.Add(new(move.Source, null));
            updates.Add(new(move.Target, value, expiry));
            if (move.Extension is { } extension && states[extension].Value is not null)
                updates.Add(new(extension, null));
            if (move.Receipt is { } receipt)
                updates.Add(new(receipt, null) { Receipt = Value.FromText(move.Job.Key.Text) });
            _results[i] = new(Job: move.Job.ToClaimed(value));
        }
        // A restore can bring back a job's key from before an extension, which shares its extension key.
        return new([.. updates.DistinctBy(update => update.Index)]);
    }

    /// <summary>The job's new key, and the indexes of the keys that one claim writes.</summary>
    /// <param name="Extension">The <see cref="JobKey.ExtensionKey"/> of the job's previous claim, if any.</param>
    private readonly record struct Move(JobKey Job, int Source, int Target, int? Extension, int? Receipt);
}
