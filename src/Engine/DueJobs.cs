namespace OrleansKv.Engine;

/// <summary>
/// Searches one queue for due jobs: those that were never claimed, and those whose delay or lease has ended. The
/// latter sort first in their folders, so the cost does not depend on how many jobs are not due. What it finds is only
/// a hint: a job belongs to the transaction that moves it.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class DueJobs(StoreEngine engine, Caller caller, string queue)
{
    /// <summary>
    /// How long a busy queue skips the search for ended delays and leases after one that found none. Those jobs are
    /// that much later, and only while other jobs are due.
    /// </summary>
    private static readonly TimeSpan TimedPause = TimeSpan.FromMilliseconds(50);

    /// <summary>How long the search asks for jobs as a take does, after another node has got one first.</summary>
    private static readonly TimeSpan ContentionMemory = TimeSpan.FromSeconds(1);

    private static readonly JobFolder[] TimedFolders = [JobFolder.Claimed, JobFolder.Delayed];

    private long? _noneTimedAt;
    private long? _contendedAt;

    /// <summary>Whether new jobs come first in the next search. They take turns with the others.</summary>
    private bool _prefersNew;

    public void NoteContention() => _contendedAt = engine.Time.GetTimestamp();

    /// <summary>Finds up to this many due jobs, whose values fit into one transaction.</summary>
    /// <returns>An empty list only if no job was due.</returns>
    public async Task<Result<List<ListedKey>>> FindAsync(int count)
    {
        var now = engine.Now();
        if (now.Refusal is { } refusal) return refusal;
        var ranges = NewIn(queue, count);
        var fresh = ListAsync(ranges[0]);
        if (IsWithin(_noneTimedAt, TimedPause) && (await fresh).Value is not []) return Joined([await fresh], count);
        var timed = await Task.WhenAll(
            TimedFolders.Select(folder => ListAsync(DueIn(queue, folder, now.Value, count))));
        var hasTimed = timed.Any(part => part.Value is { Count: > 0 });
        _noneTimedAt = hasTimed ? null : engine.Time.GetTimestamp();
        var found = Joined(_prefersNew ? [await fresh, .. timed] : [.. timed, await fresh], count);
        _prefersNew = hasTimed && !_prefersNew;
        return found.Value is [] && ranges is [_, var above] ? Joined([await ListAsync(above)], count) : found;
    }

    /// <summary>The time until the next delay or lease ends, but at most the longest wait of a claim.</summary>
    public async Task<Result<TimeSpan>> TimeToNextAsync()
    {
        var last = engine.Now().Value.Add(QueueLimits.MaxWait);
        var pages = await Task.WhenAll(
            TimedFolders.Select(folder => FirstPageAsync(engine, caller, DueIn(queue, folder, last, 1))));
        if (pages.FirstOrDefault(page => page.Refusal is not null).Refusal is { } refusal) return refusal;
        var next = pages.SelectMany(page => page.Value).Min(first => JobKey.Parse(first.Key.Text)?.Time.Milliseconds);
        return next is { } time
            ? Durations.FromMilliseconds(Math.Clamp(
                time - engine.Now().Value.Milliseconds, 1, QueueLimits.MaxWait.WholeMilliseconds()))
            : QueueLimits.MaxWait;
    }

    /// <summary>
    /// The ranges of the jobs that were never delayed or claimed. A queue that is a folder has two, because keys that a
    /// program has put itself may sort above its state. Any other queue has only its positions.
    /// </summary>
    public static ListQuery[] NewIn(string queue, int limit)
    {
        if (!NestedSequences.IsFolder(queue)) return [PositionsIn(queue, limit)];
        var all = new ListQuery(queue, null, limit);
        var state = JobKey.StateFolderOf(queue);
        return [all with { To = state }, all with { From = NestedSequences.EndOf(state) }];
    }

    /// <summary>The query for the range of a sequence's entries.</summary>
    public static ListQuery PositionsIn(string queue, int limit) =>
        new(queue, null, limit) { From = SequenceKeys.KeyAt(queue, 0), To = SequenceKeys.KeyAt(queue, long.MaxValue) };

    /// <summary>The query for the jobs of a folder whose time is not after the given one.</summary>
    public static ListQuery DueIn(string queue, JobFolder folder, UnixTime time, int limit) =>
        new(JobKey.PrefixOf(queue, folder), null, limit) { To = JobKey.DueBound(queue, folder, time) };

    /// <summary>Lists the first keys of a range. An empty page is followed, because it may only be slow.</summary>
    public static async Task<Result<List<ListedKey>>> FirstPageAsync(StoreEngine engine, Caller caller, ListQuery query)
    {
        while (true)
        {
            var page = await engine.ListUncheckedAsync(caller, query, CancellationToken.None);
            if (page.Error is { } error) return new Refusal.Unavailable(error);
            if (page is not { Keys: [], Cursor: { } cursor }) return page.Keys.ToList();
            query = query with { After = cursor };
        }
    }

    /// <summary>
    /// The filter for other queues' keys in a range of this queue. This queue counts as a sequence even before its
    /// first push. Otherwise it would be a folder, as for a take, and would get the jobs of the queues below it.
    /// </summary>
    public static NestedSequences OthersIn(StoreEngine engine, Caller caller, string queue, ListQuery range) => new(
        range, asked => engine.ListUncheckedAsync(caller, asked, CancellationToken.None),
        prefix => prefix == queue ? new(true) : engine.IsSequenceAsync(caller, prefix, CancellationToken.None))
    {
        IsForClaims = range.Prefix == queue,
    };

    private static Result<List<ListedKey>> Joined(Result<List<ListedKey>>[] parts, int count)
    {
        if (Array.Find(parts, part => part.Refusal is not null).Refusal is { } refusal) return refusal;
        var bytes = 0;
        return parts.SelectMany(part => part.Value).Take(count)
            .TakeWhile(job => (bytes += job.Entry.Value.Bytes.Length) <= Limits.ValueBytes).ToList();
    }

    private bool IsWithin(long? since, TimeSpan time) => since is { } at && engine.Time.GetElapsedTime(at) < time;

    private async Task<Result<List<ListedKey>>> ListAsync(ListQuery query)
    {
        var page = await FirstPageAsync(engine, caller, query);
        if (page.Refusal is { } refusal) return refusal;
        var own = page.Value
            .Where(job => query.Prefix != queue || SequenceKeys.PositionOf(queue, job.Key.Text) is not null).ToList();
        if (own.Count == page.Value.Count && (own.Count == 0 || !IsWithin(_contendedAt, ContentionMemory))) return own;

        // Ask for each job as a take does. That gives every node different keys, and skips other queues' keys.
        var next = query with { Limit = 1, Mode = ListMode.Next };
        var offers = await Task.WhenAll(page.Value.Select(_ => OfferAsync(next)));
        if (offers.Select(offer => offer.Error).OfType<string>().FirstOrDefault() is { } error)
            return new Refusal.Unavailable(error);
        var offered = offers.SelectMany(offer => offer.Keys).DistinctBy(job => job.Key)
            .OrderBy(job => job.Key.Text, KeyOrder.Instance).ToList();
        return offered.Count > 0 ? offered : own;
    }

    /// <summary>Asks for the next key that belongs to no other queue.</summary>
    private async Task<ListResult> OfferAsync(ListQuery next) => await OthersIn(engine, caller, queue, next)
        .SkipAsync(await engine.ListUncheckedAsync(caller, next, CancellationToken.None));
}
