using System.Numerics;
using System.Threading.Channels;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// Reads older changes from the disk, once for all watchers that are behind (rule R154). The least recently used page
/// is evicted first. A page never goes stale: a key that changes again gets a number beyond it.
/// </summary>
internal sealed class BacklogPages(IAcceptorStore store, DiskReads scans)
{
    private const int Page = 1000;

    /// <summary>The memory for pages: about 400,000 changes of short keys.</summary>
    private const int MaxBytes = 32 * 1024 * 1024;

    /// <summary>The memory of a cached change, not counting the characters of its key.</summary>
    private const int BytesPerChange = 48;

    /// <summary>Ticks without a reader after which the pages are released.</summary>
    private const int IdleTicks = 30;

    /// <summary>The cached pages, most recently used first. Also the lock for the two fields after it.</summary>
    private readonly LinkedList<CachedPage> _pages = new();
    private long _bytes;
    private int _unusedTicks;

    /// <summary>
    /// An asynchronous lock on disk reads, so that waiting watchers find the page cached instead of reading it again.
    /// </summary>
    private readonly Channel<bool> _diskTurn = Channel.CreateBounded<bool>(1);
    private long _reads;

    /// <summary>The pages that were read from the disk so far.</summary>
    public long Reads => Volatile.Read(ref _reads);

    /// <summary>
    /// Reads the next page of changes that match a watch's prefix. The position must be below the replica's last change
    /// number.
    /// </summary>
    public async ValueTask<FeedPage> AfterAsync(long position, Interest interest, CancellationToken cancellation)
    {
        var page = Find(position) ?? await ReadInTurnAsync(position, cancellation);
        return new(page.After(position, interest), position, page.End, IsRecent: false);
    }

    /// <summary>Drops the cached pages once they have been unused for a while. Called once a second.</summary>
    public void Tick()
    {
        lock (_pages)
        {
            if (_pages.Count == 0 || ++_unusedTicks < IdleTicks) return;
            _pages.Clear();
            _bytes = 0;
        }
    }

    private CachedPage? Find(long position)
    {
        lock (_pages)
        {
            _unusedTicks = 0;
            for (var node = _pages.First; node is not null; node = node.Next)
            {
                // A page that begins after the position would skip the changes in between.
                if (position < node.Value.Since || position >= node.Value.End) continue;
                _pages.Remove(node);
                _pages.AddFirst(node);
                return node.Value;
            }
            return null;
        }
    }

    private async Task<CachedPage> ReadInTurnAsync(long position, CancellationToken cancellation)
    {
        await _diskTurn.Writer.WriteAsync(true, cancellation);
        try
        {
            return Find(position) ?? await ScanAsync(position, cancellation);
        }
        finally
        {
            _diskTurn.Reader.TryRead(out _);
        }
    }

    /// <summary>Reads and caches a page on a thread that may wait for the disk (rule R158).</summary>
    /// <exception cref="OperationCanceledException">
    /// The watch has ended, or must end because the disk is too slow. Its client can resume at another node.
    /// </exception>
    private async Task<CachedPage> ScanAsync(long position, CancellationToken cancellation)
    {
        var result = new TaskCompletionSource<CachedPage?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var canceled = cancellation.Register(() => result.TrySetCanceled(cancellation));
        scans.Run<CachedPage?>(ReadAndKeep, refusal: null, page => result.TrySetResult(page));
        return await result.Task ?? throw new OperationCanceledException("The disk is too slow to serve the watch.");

        void ReadAndKeep(Action<CachedPage?> answer)
        {
            try
            {
                // The watch may have ended while the scan was queued.
                answer(result.Task.IsCompleted ? null : Find(position) ?? Keep(Read(position)));
            }
            catch (Exception e)
            {
                // A scan must not throw. The watch rethrows the error, and stops the replica if its store has failed.
                result.TrySetException(e);
            }
        }
    }

    private CachedPage Read(long position)
    {
        // Round the start down, so that the page also serves watchers that are a little further behind. A full page
        // spans at least as many change numbers as it has rows, so it still reaches beyond the position. For a watcher
        // that is only slightly behind, the start moves back only slightly.
        var last = store.LastChange;
        var step = Math.Min(Page, 1L << BitOperations.Log2((ulong)(last - position)));
        var since = position - (position % step);
        var rows = store.Changes(since, Page);
        Interlocked.Increment(ref _reads);
        var end = rows.Count < Page ? last : rows[^1].Change;
        var changes = Changed.In(rows).Where(changed => changed.Change <= end)
            .OrderBy(changed => changed.Key.Text, StringComparer.Ordinal).ToArray();
        // A short page counts like a full one, which bounds the length of the list.
        var bytes = (Page * BytesPerChange) + changes.Sum(changed => sizeof(char) * changed.Key.Text.Length);
        return new(since, end, changes, bytes);
    }

    private CachedPage Keep(CachedPage page)
    {
        lock (_pages)
        {
            _pages.AddFirst(page);
            _bytes += page.Bytes;
            while (_bytes > MaxBytes * MemoryLimit.Share)
            {
                _bytes -= _pages.Last!.Value.Bytes;
                _pages.RemoveLast();
            }
        }
        return page;
    }

    /// <summary>
    /// A cached page of this replica's changes, with change numbers above <c>Since</c> and up to <c>End</c>.
    /// </summary>
    /// <param name="ByKey">Sorted by key, so that a watcher examines only those with its prefix.</param>
    private sealed record CachedPage(long Since, long End, Changed[] ByKey, int Bytes)
    {
        private static readonly Comparer<Changed> ByNumber =
            Comparer<Changed>.Create((one, other) => one.Change.CompareTo(other.Change));

        public List<Changed> After(long position, Interest interest)
        {
            var found = new List<Changed>();
            foreach (var changed in ByKey.AsSpan(FirstFrom(interest.Prefix)))
            {
                if (!changed.Key.Text.StartsWith(interest.Prefix, StringComparison.Ordinal)) break;
                if (changed.Change > position && interest.Covers(changed.Key)) found.Add(changed);
            }
            found.Sort(ByNumber);
            return found;
        }

        private int FirstFrom(string prefix)
        {
            var (low, high) = (0, ByKey.Length);
            while (low < high)
            {
                var middle = (low + high) / 2;
                if (string.CompareOrdinal(ByKey[middle].Key.Text, prefix) >= 0) high = middle;
                else low = middle + 1;
            }
            return low;
        }
    }
}
