namespace OrleansKv.Replication.Watching;

/// <summary>
/// Maps positions in this replica's change feed to change numbers of its peers, so that a watch can resume at another
/// node. A watermark records how far catch-up had examined the peers before the feed was read to its end. A watcher
/// that reaches that end has covered that much of the peers too. Not thread-safe.
/// </summary>
internal sealed class Watermarks
{
    private const int Capacity = 32;

    /// <summary>
    /// The minimum spacing of watermarks, in milliseconds. A watermark that comes sooner replaces the last one, so that
    /// the list reaches back several seconds.
    /// </summary>
    private const int MinInterval = 200;

    private readonly List<Watermark> _watermarks = [];
    private long _next;

    /// <summary>The number of the last watermark that was begun.</summary>
    public long Number { get; private set; }

    /// <summary>
    /// Numbers a new watermark, before the catch-up progress is read. A watch that opens later ignores it, because it
    /// may describe disks that were replaced since.
    /// </summary>
    public long Begin() => ++Number;

    /// <param name="number">What <see cref="Begin"/> returned.</param>
    /// <param name="peers">The progress of catch-up, taken before the feed was read.</param>
    /// <param name="now">Milliseconds on a monotonic clock.</param>
    public void Add(long number, long end, VersionVector peers, long now)
    {
        if (now < _next && _watermarks.Count > 0) _watermarks.RemoveAt(_watermarks.Count - 1);
        else _next = now + MinInterval;
        if (_watermarks.Count == Capacity) _watermarks.RemoveAt(0);
        _watermarks.Add(new(number, end, peers));
    }

    /// <summary>
    /// The peers' change numbers that a watcher has covered by reaching a position in the feed; null if unknown.
    /// </summary>
    public VersionVector? ReachedBy(long position, long after) =>
        _watermarks.FindLast(w => w.End <= position && w.Number > after)?.Peers;

    public void Clear() => _watermarks.Clear();

    private sealed record Watermark(long Number, long End, VersionVector Peers);
}
