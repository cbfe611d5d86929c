namespace OrleansKv.Replication.Watching;

/// <summary>
/// Watermarks of the feed: how far catch-up had examined the peers before the feed was read to its end. A watcher
/// that has reached that end has covered that much of the peers too. Not thread-safe.
/// </summary>
internal sealed class Watermarks
{
    private const int Capacity = 32;

    /// <summary>
    /// In milliseconds: a watermark that follows another one sooner replaces it, so that those kept reach back for
    /// some seconds.
    /// </summary>
    private const int MinInterval = 200;

    private readonly List<Watermark> _watermarks = [];
    private long _next;

    /// <summary>The number of the last watermark that was begun.</summary>
    public long Number { get; private set; }

    /// <summary>
    /// Called before the progress is taken. It may be that of other disks than a watch that opens later knows.
    /// </summary>
    public long Begin() => ++Number;

    /// <param name="number">What <see cref="Begin"/> returned.</param>
    /// <param name="end">The end of the feed.</param>
    /// <param name="peers">The progress of catch-up, taken before the feed was read.</param>
    /// <param name="now">Milliseconds on a monotonic clock.</param>
    public void Add(long number, long end, VersionVector peers, long now)
    {
        if (now < _next && _watermarks.Count > 0) _watermarks.RemoveAt(_watermarks.Count - 1);
        else _next = now + MinInterval;
        if (_watermarks.Count == Capacity) _watermarks.RemoveAt(0);
        _watermarks.Add(new(number, end, peers));
    }

    /// <summary>The progress at the newest watermark up to a position; null when there is none.</summary>
    public VersionVector? ReachedBy(long position, long after) =>
        _watermarks.FindLast(w => w.End <= position && w.Number > after)?.Peers;

    public void Clear() => _watermarks.Clear();

    private sealed record Watermark(long Number, long End, VersionVector Peers);
}
