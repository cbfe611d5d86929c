using System.Globalization;

namespace OrleansKv.Engine;

/// <summary>
/// Claims the jobs of reliable queues, and changes them by their receipts. docs/internals/queues.md has the design.
/// </summary>
internal static class Jobs
{
    /// <summary>
    /// How far a job that is due immediately is dated back, so that it is also due at a node whose reading of the
    /// clocks lags.
    /// </summary>
    private static readonly TimeSpan ClockMargin = TimeSpan.FromMilliseconds(250);

    private static readonly Outcome Gone = new Outcome.ConditionFailed(null);

    /// <summary>Claims the next due job of a queue, and waits for one if the request says so.</summary>
    /// <param name="bytesOf">Returns the memory that a value takes in the response.</param>
    /// <param name="cancellation">Ends the wait. A job that was claimed meanwhile is still returned.</param>
    public static async ValueTask<Result<ClaimOutcome>> ClaimAsync(
        this StoreEngine engine, Caller caller, ClaimRequest request, Func<Value, long> bytesOf,
        CancellationToken cancellation)
    {
        if (request.Problem is { } problem) return new Refusal.Invalid(problem);
        if (caller.Lacks(Role.Write, request.Queue) is { } forbidden) return forbidden;
        // The response must not fail for lack of memory, or the job would lose an attempt.
        if (caller.Reservation?.IsScarce == true) return new Refusal.Overloaded();

        // A claim's transaction finds an earlier attempt. Where there is no job to claim, there is no transaction, so a
        // retry looks for itself: before it waits, and again before it reports that it got nothing.
        var earlier = request.Wait > TimeSpan.Zero ? await FindEarlierAsync(engine, caller, request) : null;
        Result<ClaimOutcome> ended = ClaimOutcome.NothingDue;
        if (earlier is null) ended = await engine.Claims.ClaimAsync(caller, request, cancellation);
        if (ended.Value?.Job is null)
            earlier ??= ended.Value?.Earlier ?? await FindEarlierAsync(engine, caller, request);
        if (earlier is not null) ended = await ReadClaimedAsync(engine, caller, earlier);
        if (ended.Value?.Job is { } job) caller.Reservation?.Take(bytesOf(job.Value));
        return ended;
    }

    /// <summary>Acknowledges, releases or extends a claimed job, or retries or deletes a dead letter.</summary>
    /// <returns>ConditionFailed if the receipt is stale, or there is no such dead letter.</returns>
    public static async ValueTask<Result<Outcome>> ChangeJobAsync(
        this StoreEngine engine, Caller caller, JobChange change, CancellationToken cancellation)
    {
        if (change.Problem is { } problem) return new Refusal.Invalid(problem);
        if (caller.Lacks(Role.Write, change.Job.Queue) is { } forbidden) return forbidden;
        caller = caller.WithoutNodeLimits(); // the engine has chosen the job's key
        var (job, key) = (change.Job, change.Job.Key);

        // An acknowledged job is never claimed again, so every acknowledgment with one receipt can count as a retry of
        // the first. A key of a job changes too rarely to forget an id, so retries need neither ages nor receipts.
        var text = change.Action == JobAction.Ack ? "" : change.IdempotencyKey;
        Idempotency? idempotency =
            text is null ? null : new($"{IdempotencyKeys.ToOperationId(key, $"{change.Action} {text}")}");
        if (change.Action is JobAction.Ack or JobAction.DeleteDead)
        {
            // One write suffices unless the lease was extended, and works on a full disk too. The key never changes
            // again, so its owner needs no grain for it.
            var delete = Change.Delete(default) with { Options = ChangeOptions.Bulk };
            var deleted =
                await engine.ChangeAsync(caller, key, idempotency?.Identify(key, delete) ?? delete, cancellation);
            if (change.Action == JobAction.DeleteDead && deleted.Value is Outcome.Committed)
                await engine.ChangeAsync(caller, job.ExtensionKey, delete, CancellationToken.None);
            if (change.Action == JobAction.DeleteDead || deleted.Value is not Outcome.ConditionFailed) return deleted;
        }
        var ended = await MoveAsync(engine, caller, change, idempotency, cancellation);
        if (change.Action is JobAction.Nack or JobAction.RetryDead) engine.Claims.Wake(caller, job.Queue);
        return ended;
    }

    /// <summary>Finds the key at which a claim's job is, if the claim still has it.</summary>
    /// <param name="job">The key that the claim's receipt names.</param>
    /// <param name="own">The state of that key.</param>
    /// <param name="extension">The state of its <see cref="JobKey.ExtensionKey"/>.</param>
    /// <returns>Null if the job has left the claim. A key that is returned must still be checked for a value.</returns>
    public static JobKey? Locate(JobKey job, KeyState own, KeyState extension) =>
        own.Value is not null ? job
        : long.TryParse(extension.Value?.Bytes.ToArray(), NumberStyles.None, CultureInfo.InvariantCulture, out var end)
            ? JobKey.Parse((job with { Time = new(end) }).Key.Text)
            : null;

    /// <returns>
    /// The key to which an earlier attempt has moved a job. Null if none has, or if the read fails: such a job is
    /// delivered again after its lease.
    /// </returns>
    private static async ValueTask<JobKey?> FindEarlierAsync(StoreEngine engine, Caller caller, ClaimRequest request)
    {
        if (!request.MayBeRetry || ClaimTransaction.ReceiptKeyOf(request) is not { } key) return null;
        var read = await engine.ReadTogetherAsync(caller.Unrestricted(), [key], CancellationToken.None);
        return read.Value is [var state] ? ClaimTransaction.EarlierIn(state) : null;
    }

    /// <summary>Answers a retry with the job of its first attempt, or with none if that has moved on.</summary>
    private static async ValueTask<Result<ClaimOutcome>> ReadClaimedAsync(StoreEngine engine, Caller caller, JobKey job)
    {
        var read = await engine.GetAsync(
            caller.Unrestricted(), job.Key, Consistency.Linearizable, CancellationToken.None);
        return read.Value switch
        {
            ReadResult.Found found => new ClaimOutcome(Job: job.ToClaimed(found.Value)),
            ReadResult.Absent => ClaimOutcome.NothingDue,
            _ => new ClaimOutcome(new Outcome.Unknown("An earlier attempt has claimed a job, which cannot be read.")),
        };
    }

    /// <summary>Moves or deletes a job in one transaction, wherever extensions have moved it.</summary>
    private static async ValueTask<Result<Outcome>> MoveAsync(
        StoreEngine engine, Caller caller, JobChange change, Idempotency? idempotency, CancellationToken cancellation)
    {
        const int Own = 0, Extension = 1;
        var now = engine.Now();
        if (now.Refusal is { } refusal) return refusal;
        var (job, target, isGone) = (change.Job, TargetOf(change, now.Value, engine.NextTag()), false);
        var isExtension = change.Action == JobAction.Extend;
        var plan = new TransactionPlan(
            [job.Key, job.ExtensionKey], new HashSet<int> { Own, Extension }, (states, _) => new(Decide(states)))
        {
            MoreKeys = states => [.. FurtherKeys(states).Select(further => further.Key)],
        };
        // An extension is harmless to repeat, and must fail if the job has been claimed again since its first attempt.
        if (!isExtension && idempotency is { } given)
            plan = plan with { Identity = given.IdentifyTransaction(1), IsRuledOut = isUntouched => isUntouched(Own) };
        var ended = await engine.TransactAsync(caller, plan, cancellation);
        return ended.Value is Outcome.Committed { Value: null } && isGone ? Gone : ended;

        JobKey? Current(IReadOnlyList<KeyState> states) =>
            change.HasReceipt || states[Own].Value is not null ? Locate(job, states[Own], states[Extension]) : null;

        bool Moves(JobKey current) =>
            target is not null && (!isExtension || target.Time.Milliseconds > current.Time.Milliseconds);

        // The job's present key if that is not the first, and then its next key.
        IEnumerable<JobKey> FurtherKeys(IReadOnlyList<KeyState> states)
        {
            if (Current(states) is not { } current) yield break;
            if (current != job) yield return current;
            if (Moves(current)) yield return target!;
        }

        TransactionDecision Decide(IReadOnlyList<KeyState> states)
        {
            var current = Current(states);
            var at = current is null || current == job ? Own : Extension + 1;
            isGone = current is null || states[at].Value is null;
            if (isGone || (isExtension && !Moves(current!))) return TransactionDecision.None;
            var expiry = states[at].Expiry;
            List<KeyUpdate> updates = [new(at, null)];
            if (target is not null) updates.Add(new(states.Count - 1, states[at].Value, expiry));
            if (isExtension) updates.Add(new(Extension, Value.FromJson(target!.Time.Milliseconds), expiry));
            else if (states[Extension].Value is not null) updates.Add(new(Extension, null));
            if (at != Own && !isExtension) updates.Add(new(Own, null)); // a retry looks for its id there
            return new(updates, new byte[1]);
        }
    }

    /// <summary>The key to which a change moves its job; null if it deletes the job.</summary>
    private static JobKey? TargetOf(JobChange change, UnixTime now, ulong tag)
    {
        var (job, immediately) = (change.Job, now.Add(-ClockMargin));
        return change.Action switch
        {
            JobAction.Extend => job with { Time = now.Add(change.Duration) },
            JobAction.Nack when job.Folder == JobFolder.Dead => job with { Time = immediately, Tag = tag },
            JobAction.Nack => job with
            {
                Folder = JobFolder.Delayed,
                Time = change.Duration == TimeSpan.Zero ? immediately : now.Add(change.Duration),
                Tag = tag,
            },
            JobAction.RetryDead => job with { Folder = JobFolder.Delayed, Time = immediately, Attempts = 0, Tag = tag },
            _ => null,
        };
    }
}
