using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Listing;

/// <summary>
/// Lists and counts keys. A majority reports its keys, so every previously chosen key is among them. Keys whose ballots
/// do not prove a chosen entry (rule R88) are then read one by one.
/// </summary>
/// <param name="read">Reads one key linearizably.</param>
internal sealed class KeyLister(
    ReplicaSet replicas, ITermSource terms, OperationClock clock, QuorumPage quorumPages,
    Func<Key, Task<ReadResult>> read)
{
    /// <summary>Concurrent reads for one page while its values are small.</summary>
    private const int Parallel = 32;

    /// <summary>Concurrent reads for one page at first, and after large values: each may have 1 MiB.</summary>
    private const int ParallelLarge = 4;

    /// <summary>
    /// The total size of the values from one group of reads above which the next group runs fewer reads concurrently.
    /// </summary>
    private const int Large = 256 * 1024;

    /// <summary>The factor by which the number of candidates grows after a round that did not fill the page.</summary>
    private const int Growth = 8;

    /// <summary>
    /// The most times that a queue is scanned again because its keys were gone. A replica that is behind may name the
    /// same deleted key every time.
    /// </summary>
    private const int MaxRescans = 4;

    private static readonly ListResult NoMajority = new([], null, "No majority of the replicas answered in time.");

    internal QuorumScan Scan { get; } = new(replicas, terms, clock, quorumPages);

    /// <summary>Finds the keys of a range that have expired at this node's replica, but are not deleted yet.</summary>
    internal Func<KeySpan, IEnumerable<Key>> FindOverdue { get; set; } = _ => [];

    internal SharedPages Pages =>
        field ??= new(clock.Time, (keys, values, bytes) => Scan.NextPresentAsync(keys, values, bytes));

    /// <summary>
    /// Lists or counts one page of keys. A page ends early after half the operation timeout, even if it is empty, or
    /// once its values reach <see cref="Limits.PageBytes"/>. Its cursor says where to continue.
    /// </summary>
    public async ValueTask<ListResult> RunAsync(ListQuery query, CancellationToken cancellation)
    {
        var page = new Page(query, enough: clock.Now + (clock.Timing.Operation / 2));
        var rest = KeySelection.Of(query);
        var values = page.IsCount ? Limits.PageKeys : query.Limit;
        var rescans = 0;
        var deadline = clock.Deadline;
        if (page.IsCount) await ExpireAsync(rest, page.Enough, cancellation);
        for (; !clock.IsPast(deadline); values = Math.Min(Growth * values, Limits.PageKeys))
        {
            if (await NextAsync(page, rest, values).WaitAsync(cancellation) is not { } candidates) break;
            if (await FillAsync(page, candidates, cancellation) is { } ended) return ended;
            // Other workers took all the keys found. Scan again, because new keys may have been queued meanwhile.
            if (page.LacksNext && candidates.Keys.Any(key => key.IsHeld) && ++rescans <= MaxRescans) continue;
            if (candidates.Rest is not { } more) return page.Result(null);
            if (page.TakeCensusTurn() && await quorumPages.TryCountAllAsync(KeySelection.Of(query)) is { } all)
                return new([], null) { Count = all };
            if (candidates.Last is { } last && clock.Now >= page.Enough) return page.Result(last);
            rest = more;
        }
        return NoMajority;
    }

    /// <summary>
    /// Reads the expired keys of a range, which deletes them (rule R25). A count or a snapshot would otherwise
    /// include them until the background work reaches them.
    /// </summary>
    internal async Task ExpireAsync(KeySelection keys, long until, CancellationToken cancellation)
    {
        foreach (var overdue in FindOverdue(keys.Span).Where(key => keys.ShowsSystem || !key.IsSystem).Chunk(Parallel))
        {
            if (clock.Now >= until) return;
            await Task.WhenAll(overdue.Select(read)).WaitAsync(cancellation);
        }
    }

    /// <summary>
    /// Gets the next candidates. A count compares digests of many keys; where those differ, it falls back to a page of
    /// names, and then tries growing digests again.
    /// </summary>
    private async Task<CandidatePage?> NextAsync(Page page, KeySelection keys, int values)
    {
        if (!page.IsCount) return await Pages.ReadAsync(keys, values, PeerRequest.Page.MaxBytes);
        var counted = await Scan.TryCountAsync(keys, page.Digested);
        page.Digested = Math.Clamp(4 * (counted?.Counted ?? 0), Limits.PageKeys, PeerRequest.Count.MaxValues);
        return counted ?? await Scan.NextPresentAsync(keys, values, bytes: 0);
    }

    /// <summary>Adds the candidates that have a value to the page, and reads those that are not proven yet.</summary>
    /// <returns>Null if the page has room for more.</returns>
    private async Task<ListResult?> FillAsync(Page page, CandidatePage found, CancellationToken cancellation)
    {
        var candidates = found.Keys;
        page.Count += found.Counted;
        for (var next = 0; next < candidates.Length;)
        {
            var first = next;
            var reads = new List<Task<ReadResult>>();
            for (var taken = 0; next < candidates.Length && reads.Count < page.Reads && taken < page.Wanted; next++)
            {
                if (page.IsCount && candidates[next].IsHeldByAll) continue;
                if (candidates[next].Chosen is null) reads.Add(read(candidates[next].Key));
                taken++;
            }
            var results = await Task.WhenAll(reads).WaitAsync(cancellation);
            if (results.OfType<ReadResult.Unavailable>().FirstOrDefault() is { } lost)
                return new([], null, lost.Reason);
            if (page.Add(candidates.AsSpan(first..next), results) is { } last) return page.Result(last);
            if (found.Counted > 0) continue; // they lie between the candidates, so no cursor can part them
            if (clock.Now >= page.Enough || page.IsLarge) return page.Result(candidates[next - 1].Key.Text);
        }
        return null;
    }

    /// <summary>A page of a listing or a count while it is being filled.</summary>
    /// <param name="enough">When to stop filling the page, by <see cref="OperationClock.Now"/>.</param>
    private sealed class Page(ListQuery query, long enough)
    {
        private readonly List<ListedKey> _found = [];
        private long _bytes;
        private int _absent;
        private bool _hasTriedCensus;

        public bool IsCount => query.Mode == ListMode.Count;

        public bool LacksNext => query.Mode == ListMode.Next && _found.Count == 0;

        public bool IsLarge => _bytes >= Limits.PageBytes;

        public long Enough => enough;

        public long Count { get; set; }

        /// <summary>
        /// How many keys the next digest of a count may cover. A count starts with one page, because the replicas'
        /// running totals may make the rest unnecessary. A count that resumes from a cursor cannot use those totals.
        /// </summary>
        public int Digested { get; set; } = query.After is null ? Limits.PageKeys : PeerRequest.Count.MaxValues;

        /// <summary>How many single keys may be read concurrently.</summary>
        public int Reads { get; private set; } = ParallelLarge;

        /// <summary>
        /// How many candidates to take next: as many as the page still needs, plus one for each that proved absent.
        /// </summary>
        public int Wanted => IsCount ? int.MaxValue : query.Limit - _found.Count + _absent;

        /// <summary>
        /// Whether to try counting by the replicas' running totals. True only once, for a count that has filled a page
        /// and so may cover most of the store.
        /// </summary>
        public bool TakeCensusTurn()
        {
            var isLargeCount = IsCount && query.After is null && Count >= Limits.PageKeys;
            if (!isLargeCount || _hasTriedCensus) return false;
            _hasTriedCensus = true;
            return true;
        }

        /// <summary>Adds or counts the candidates that have a value.</summary>
        /// <param name="results">The results of the candidates that were read one by one.</param>
        /// <returns>The last key, if the page is full.</returns>
        public string? Add(ReadOnlySpan<Candidate> candidates, ReadResult[] results)
        {
            var read = results.OfType<ReadResult.Found>().Sum(found => (long)found.Value.Bytes.Length);
            if (results.Length > 0) Reads = read > Large ? ParallelLarge : Parallel;
            var next = 0;
            foreach (var candidate in candidates)
            {
                if (IsCount)
                {
                    if (candidate.IsHeldByAll || results[next++] is ReadResult.Found) Count++;
                    continue;
                }
                var result = candidate.Chosen is { } chosen ? KeyOperations.ResultOf(chosen) : results[next++];
                if (result is ReadResult.Found entry) Add(candidate.Key, entry);
                else _absent++;
                if (_found.Count == query.Limit) return candidate.Key.Text;
            }
            return null;
        }

        public ListResult Result(string? cursor) => IsCount ? new([], cursor) { Count = Count } : new(_found, cursor);

        private void Add(Key key, ReadResult.Found entry)
        {
            _found.Add(new(key, entry));
            _bytes += entry.Value.Bytes.Length;
        }
    }
}
