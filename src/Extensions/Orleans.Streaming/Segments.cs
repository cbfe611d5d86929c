namespace OrleansKv.Streaming;

/// <summary>
/// An LRU cache of ranges of a queue. An evicted segment drops its batches but keeps the hashes of their streams, so a
/// subscriber that resumes reloads only the segments that have events for it.
/// </summary>
/// <param name="maxBytes">
/// The memory limit for batches. A subscriber that is further behind reads from the store.
/// </param>
internal sealed class Segments(long maxBytes)
{
    /// <summary>The size at which the last segment is full, so that new entries start another.</summary>
    private const int TailBytes = 256 * 1024;

    /// <summary>
    /// The most segments, including evicted ones. They cover a gigabyte of the queue or more, with at most a few
    /// kilobytes of hashes each.
    /// </summary>
    private const int MaxCount = 4096;

    /// <summary>The estimated bytes of object overhead for each batch.</summary>
    private const int Overhead = 128;

    /// <summary>
    /// The segments in order of position. They do not overlap, and have gaps where nothing has been read.
    /// </summary>
    private readonly List<Segment> _all = [];
    private long _bytes;
    private long _uses;

    /// <summary>
    /// Appends a stream's cached batches to the list, from a sequence number to the end of the segment that contains
    /// it.
    /// </summary>
    /// <returns>The position after that segment; null if it has to be read first.</returns>
    public long? Collect(StreamId stream, long sequence, List<EventBatch> into)
    {
        var position = sequence / EventBatch.PerEntry;
        if (IndexAt(position) is var index && (index == _all.Count || _all[index].From > position)) return null;
        var segment = _all[index];
        if (segment.Batches is null)
            return Array.BinarySearch(segment.Hashes, stream.GetHashCode()) < 0 ? segment.To : null;
        if (!segment.Batches.TryGetValue(stream, out var batches)) return segment.To;
        var first = batches.FindLastIndex(batch => batch.Sequence < sequence) + 1;
        into.AddRange(batches[first..]);
        segment.Used = ++_uses;
        return segment.To;
    }

    /// <summary>
    /// The range to load for a position that is not in memory: its evicted segment, or the rest of its gap.
    /// </summary>
    /// <param name="end">The position after the newest segment.</param>
    public (long From, long To) Around(long position, long end) =>
        IndexAt(position) is var index && index == _all.Count ? (position, end)
        : _all[index].From > position ? (position, _all[index].From)
        : (_all[index].From, _all[index].To);

    /// <param name="page">New entries, which come after everything that was added before.</param>
    public void Append(Page page)
    {
        if (_all is not [.., { Batches: not null, Bytes: < TailBytes } tail] || tail.To != page.From)
            _all.Add(tail = new(page.From));
        Fill(tail, page);
    }

    /// <param name="page">Reloaded entries: a range that <see cref="Around"/> returned, or its first part.</param>
    public void Insert(Page page)
    {
        var index = IndexAt(page.From);
        if (index < _all.Count && _all[index] is var replaced && replaced.From < page.To)
        {
            if (replaced.Batches is not null) return;
            if (replaced.To > page.To) replaced.From = page.To;
            else _all.RemoveAt(index);
        }
        _all.Insert(index, new(page.From));
        Fill(_all[index], page);
    }

    public void RemoveBelow(long position)
    {
        var count = IndexAt(position);
        _bytes -= _all.Take(count).Sum(segment => segment.Bytes);
        _all.RemoveRange(0, count);
    }

    /// <returns>The index of the first segment that ends above the position.</returns>
    private int IndexAt(long position)
    {
        var (low, high) = (0, _all.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _all[middle].To > position ? (low, middle) : (middle + 1, high);
        }
        return low;
    }

    private void Fill(Segment segment, Page page)
    {
        foreach (var batch in page.Batches.Where(batch => batch.Stored.Count > 0))
        {
            if (!segment.Batches!.TryGetValue(batch.StreamId, out var batches))
                segment.Batches[batch.StreamId] = batches = [];
            batches.Add(batch);
            segment.Bytes += batch.Stored.Bytes + Overhead;
            _bytes += batch.Stored.Bytes + Overhead;
        }
        (segment.To, segment.Used) = (page.To, ++_uses);
        while (_bytes > maxBytes
            && _all.Where(other => other.Bytes > 0 && other != segment).MinBy(other => other.Used) is { } unused)
        {
            unused.Hashes = [.. unused.Batches!.Keys.Select(stream => stream.GetHashCode()).Order()];
            (_bytes, unused.Batches, unused.Bytes) = (_bytes - unused.Bytes, null, 0);
        }
        if (_all.Count > MaxCount
            && _all.FindIndex(other => other.Bytes == 0 && other != segment) is >= 0 and var first)
            _all.RemoveAt(first);
    }

    /// <summary>A cached range of queue positions. From is inclusive, and To is exclusive.</summary>
    private sealed class Segment(long from)
    {
        public long From { get; set; } = from;

        public long To { get; set; } = from;

        /// <summary>The batches by stream; null after eviction.</summary>
        public Dictionary<StreamId, List<EventBatch>>? Batches { get; set; } = [];

        /// <summary>The hashes of the streams of the evicted batches, sorted.</summary>
        public int[] Hashes { get; set; } = [];

        public long Bytes { get; set; }

        public long Used { get; set; }
    }
}
