namespace OrleansKv.Engine;

/// <summary>Reads the status and the dead letters of a reliable queue. Nothing is written.</summary>
internal static class QueueReports
{
    public static async ValueTask<Result<QueueStatus>> QueueStatusAsync(
        this StoreEngine engine, Caller caller, string queue, CancellationToken cancellation)
    {
        var now = Begin(engine, caller, queue);
        if (now.Refusal is { } refusal) return refusal;
        var fresh = await CountNewJobsAsync(engine, caller, queue, cancellation);
        if (fresh.Refusal is { } unlisted) return unlisted;
        ListQuery[] due = [Ended(JobFolder.Delayed), Ended(JobFolder.Claimed)];
        ListQuery[][] states =
        [
            due, [Running(JobFolder.Delayed)], [Running(JobFolder.Claimed), Running(JobFolder.Dead)],
            [Ended(JobFolder.Dead)],
        ];
        long[] counts = [fresh.Value.Count, 0, 0, 0];
        foreach (var (i, ranges) in states.Index())
            foreach (var range in ranges)
            {
                var count = await CountAsync(engine, caller, range, cancellation);
                if (count.Refusal is { } uncounted) return uncounted;
                counts[i] += count.Value;
            }
        var oldest = now.Value.Milliseconds;
        if (fresh.Value.Count > 0) due = [fresh.Value.Range, .. due];
        foreach (var range in counts[0] > 0 ? due : [])
        {
            var since = await DueSinceAsync(engine, caller, range, cancellation);
            if (since.Refusal is { } unread) return unread;
            if (!since.Value.IsNone) oldest = Math.Min(oldest, since.Value.Milliseconds);
        }
        return new QueueStatus(
            counts[0], counts[1], counts[2], counts[3],
            counts[0] > 0 ? Durations.FromMilliseconds(now.Value.Milliseconds - oldest) : null);

        ListQuery Ended(JobFolder folder) => DueJobs.DueIn(queue, folder, now.Value, 1);

        ListQuery Running(JobFolder folder) => Ended(folder) with { From = Ended(folder).To, To = null };
    }

    /// <summary>Lists one page of a queue's dead letters, oldest first.</summary>
    /// <param name="after">The stored key at which the previous page ended, which is also the cursor.</param>
    /// <param name="bytesOf">Returns the memory that a value takes in the response.</param>
    public static async ValueTask<Result<DeadLetterPage>> ListDeadLettersAsync(
        this StoreEngine engine, Caller caller, string queue, string? after, int limit, Func<Value, long> bytesOf,
        CancellationToken cancellation)
    {
        var now = Begin(engine, caller, queue);
        if (now.Refusal is { } refusal) return refusal;
        var query = DueJobs.DueIn(queue, JobFolder.Dead, now.Value, limit) with { After = after };
        var page = await engine.ListValuesAsync(caller, query, bytesOf, cancellation);
        if (RefusalOf(page) is { } unlisted) return unlisted;
        var letters = page.Value.Keys.Select(listed => JobKey.Parse(listed.Key.Text)?.ToDeadLetter(listed.Entry.Value));
        return new DeadLetterPage([.. letters.OfType<DeadLetter>()], page.Value.Cursor);
    }

    /// <summary>Checks the queue's name and the caller's permission, and returns the present time.</summary>
    private static Result<UnixTime> Begin(StoreEngine engine, Caller caller, string queue) =>
        JobKey.ProblemOfQueue(queue) is { } problem ? new Refusal.Invalid(problem)
        : caller.Lacks(Role.Read, queue) is { } forbidden ? forbidden
        : engine.Now();

    private static Refusal? RefusalOf(Result<ListResult> page) =>
        page.Refusal ?? (page.Value.Error is { } error ? new Refusal.Unavailable(error) : null);

    /// <summary>
    /// Counts the jobs that were never delayed or claimed. For a sequence, only its positions count, which usually
    /// needs no list of keys. Otherwise the keys are listed, and those of other queues are skipped as by a claim.
    /// </summary>
    /// <returns>The number of jobs, and a range that begins with the first of them.</returns>
    private static async ValueTask<Result<(long Count, ListQuery Range)>> CountNewJobsAsync(
        StoreEngine engine, Caller caller, string queue, CancellationToken cancellation)
    {
        var all = new ListQuery(queue, null, Limits.PageKeys);
        if (await engine.IsSequenceAsync(caller, queue, cancellation)
            && await HasOwnRangeAsync(engine, caller, queue, cancellation))
        {
            var range = DueJobs.PositionsIn(queue, all.Limit);
            var counted = await CountAsync(engine, caller, range, cancellation);
            return counted.Refusal is { } uncounted ? uncounted : (counted.Value, range);
        }
        var nested = DueJobs.OthersIn(engine, caller, queue, all);
        var (count, first) = (0L, all);
        foreach (var side in DueJobs.NewIn(queue, all.Limit))
        {
            var query = side;
            do
            {
                var page = await engine.ListAsync(caller, query, cancellation);
                if (RefusalOf(page) is { } refusal) return refusal;
                foreach (var listed in page.Value.Keys)
                {
                    if (!await nested.IsJobAsync(listed)) continue;
                    if (count == 0) first = side with { From = listed.Key.Text };
                    count++;
                }
                query = query with { After = page.Value.Cursor };
            }
            while (query.After is not null);
        }
        return (count, first);
    }

    /// <summary>
    /// Whether no other sequence has entries between this one's positions. Those of "q10" sort between those of "q1".
    /// </summary>
    private static async ValueTask<bool> HasOwnRangeAsync(
        StoreEngine engine, Caller caller, string queue, CancellationToken cancellation)
    {
        var head = SequenceKeys.HeadOf(queue);
        var longer = new ListQuery(head, null, 1) { From = head + '0', To = head + ':' }; // ':' follows '9'
        return await engine.ListUncheckedAsync(caller, longer, cancellation) is { Keys: [], Cursor: null, Error: null };
    }

    private static async ValueTask<Result<long>> CountAsync(
        StoreEngine engine, Caller caller, ListQuery range, CancellationToken cancellation)
    {
        var (query, count) = (range with { Mode = ListMode.Count, Limit = Limits.PageKeys }, 0L);
        do
        {
            var page = await engine.ListAsync(caller, query, cancellation);
            if (RefusalOf(page) is { } refusal) return refusal;
            count += page.Value.Count;
            query = query with { After = page.Value.Cursor };
        }
        while (query.After is not null);
        return count;
    }

    /// <summary>Since when the first job of a range is due: the time in its key, or else that of its push.</summary>
    /// <returns>None if the range is empty, or the time is not known.</returns>
    private static async ValueTask<Result<UnixTime>> DueSinceAsync(
        StoreEngine engine, Caller caller, ListQuery range, CancellationToken cancellation)
    {
        // Busy workers claim the first jobs before they can be read, so look further back each time.
        for (var limit = 1; limit <= Limits.PageKeys; limit *= 10)
        {
            var page = await DueJobs.FirstPageAsync(engine, caller, range with { Limit = limit });
            if (page.Refusal is { } refusal) return refusal;
            if (page.Value is not [.., var listed]) break;
            if (JobKey.Parse(listed.Key.Text) is { } job) return job.Time;
            var read = await engine.ReadTogetherAsync(caller.Unrestricted(), [listed.Key], cancellation);
            if (read.Refusal is { } unread) return unread;
            if (read.Value[0].Value is not null) return read.Value[0].ChangedAt;
        }
        return UnixTime.None;
    }
}
