using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Lists and counts keys: a majority reports its keys, so every previously chosen key is among them; each is then read
/// linearizably.
/// </summary>
/// <param name="read">Reads one key linearizably.</param>
public sealed class KeyLister(ClusterContext cluster, Func<Key, Task<ReadResult>> read)
{
    /// <summary>Concurrent reads for one page while its values are small.</summary>
    private const int Parallel = 32;

    /// <summary>The same at first, and after large values: each may have 1 MiB.</summary>
    private const int ParallelLarge = 4;

    /// <summary>Bytes of values after which the next reads are fewer.</summary>
    private const int Large = 256 * 1024;

    /// <summary>Each round that does not fill the page asks for so many times more candidates.</summary>
    private const int Growth = 8;

    /// <summary>A replica that is behind may name the same deleted key every time.</summary>
    private const int MaxRescans = 4;

    private static readonly ListResult NoMajority = new([], null, "No majority of the replicas answered in time.");

    private static readonly ListResult NotBackward = new(
        [], null, "Keys can be listed backward once a majority of the nodes runs a newer program.");

    internal QuorumScan Scan { get; } = new(cluster);

    /// <summary>
    /// A page ends early rather than late: if it takes half the time of an operation it may be short or even empty,
    /// and where values are large it holds <see cref="Limits.PageBytes"/> and little more. Its cursor says where to
    /// continue.
    /// </summary>
    public async ValueTask<ListResult> RunAsync(ListQuery query, CancellationToken cancellation)
    {
        if (query.Descending && Scan.NeedsOlderProgram) return NotBackward;
        var page = new Page(query, enough: cluster.Now + (cluster.Timing.Operation / 2));
        var (rest, values, rescans) = (KeySelection.Of(query), page.IsCount ? Limits.PageKeys : query.Limit, 0);
        var deadline = cluster.Deadline;
        for (; cluster.Now < deadline; values = Math.Min(Growth * values, Limits.PageKeys))
        {
            if (await Scan.NextPresentAsync(rest, values).WaitAsync(cancellation) is not { } candidates) break;
            if (await FillAsync(page, candidates.Keys, cancellation) is { } ended) return ended;
            // Other workers took what was there. A queue is empty only if nothing has been added meanwhile.
            if (page.LacksNext && candidates.Keys.Any(key => key.IsHeld) && ++rescans <= MaxRescans) continue;
            if (candidates.Rest is not { } more) return page.Result(null);
            if (candidates.Last is { } last && cluster.Now >= page.Enough) return page.Result(last);
            rest = more;
        }
        return NoMajority;
    }

    /// <returns>Null if the page has room for more.</returns>
    private async Task<ListResult?> FillAsync(Page page, Candidate[] candidates, CancellationToken cancellation)
    {
        for (var next = 0; next < candidates.Length;)
        {
            var keys = new List<Key>();
            for (; next < candidates.Length && keys.Count < page.NextReads; next++)
                if (page.IsCount && candidates[next].IsHeldByAll) page.Count++;
                else keys.Add(candidates[next].Key);
            var results = await Task.WhenAll(keys.Select(read)).WaitAsync(cancellation);
            if (results.OfType<ReadResult.Unavailable>().FirstOrDefault() is { } lost)
                return new([], null, lost.Reason);
            if (page.Add(keys, results) is { } last) return page.Result(last);
            if (cluster.Now >= page.Enough || page.IsLarge) return page.Result(candidates[next - 1].Key.Text);
        }
        return null;
    }

    /// <param name="enough">When it ends, on <see cref="ClusterContext.Now"/>.</param>
    private sealed class Page(ListQuery query, long enough)
    {
        private readonly List<ListedKey> _found = [];
        private long _bytes;
        private int _absent;
        private int _parallel = ParallelLarge;

        public bool IsCount => query.Mode == ListMode.Count;

        public bool LacksNext => query.Mode == ListMode.Next && _found.Count == 0;

        public bool IsLarge => _bytes >= Limits.PageBytes;

        public long Enough => enough;

        public long Count { get; set; }

        /// <summary>No more than the page needs, unless earlier reads found nothing.</summary>
        public int NextReads => IsCount ? _parallel : Math.Min(_parallel, query.Limit - _found.Count + _absent);

        /// <returns>The last key, if the page is full.</returns>
        public string? Add(List<Key> keys, ReadResult[] results)
        {
            var read = results.OfType<ReadResult.Found>().Sum(found => (long)found.Value.Bytes.Length);
            (_bytes, _parallel) = (IsCount ? 0 : _bytes + read, read > Large ? ParallelLarge : Parallel);
            foreach (var (key, result) in keys.Zip(results))
            {
                if (result is not ReadResult.Found entry) _absent++;
                else if (IsCount) Count++;
                else _found.Add(new(key, entry));
                if (_found.Count == query.Limit) return key.Text;
            }
            return null;
        }

        public ListResult Result(string? cursor) => IsCount ? new([], cursor) { Count = Count } : new(_found, cursor);
    }
}
