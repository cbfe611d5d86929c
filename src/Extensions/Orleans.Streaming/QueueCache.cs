using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// A pulling agent's cache of one queue. It offers all retained entries, though only some are in memory, and tracks
/// which ones subscribers still need. Orleans' own caches do neither, so they would lose events in a crash.
/// </summary>
/// <remarks>
/// Only the agent calls it, one turn at a time. Its calls cannot wait: a cursor that reaches entries which are not in
/// memory finds no data, and the reader runs it again when it has read them. So a slow subscriber delays no other.
/// </remarks>
/// <param name="onWanted">Wakes the reader.</param>
internal sealed class QueueCache(Action onWanted, TimeProvider time, ILogger log, long maxBytes = 16 * 1024 * 1024)
    : IQueueCache
{
    /// <summary>
    /// The most streams with pending events whose subscribers the pulling agent looks up at a time. After a restart
    /// with thousands of lagging subscribers, more would overload the store and delay new events.
    /// </summary>
    private const int Lookups = 32;

    private readonly Segments _segments = new(maxBytes);

    /// <summary>
    /// The cursors that are waiting for entries to be loaded from the store. They are served in turn.
    /// </summary>
    private readonly List<StreamCursor> _starved = [];
    private readonly HashSet<StreamId> _woken = [];

    /// <summary>
    /// The page that was read and handed to the agent, until the agent calls <see cref="AddToCache"/>.
    /// </summary>
    private Page? _offered;

    public QueueSubscriptions Subscriptions { get; } = new(log);

    public bool HasStarted => End > 0;

    /// <summary>
    /// Whether the pulling agent is stopping, and so no longer looks up subscribers for the events it reads.
    /// </summary>
    public bool IsClosed { get; set; }

    public long Oldest { get; private set; }

    /// <summary>The position after the last entry that was read.</summary>
    public long End { get; private set; }

    /// <summary>The current time in Unix milliseconds.</summary>
    public long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    public void Start(QueueCheckpoint checkpoint)
    {
        (Oldest, End) = (checkpoint.Oldest, Math.Max(checkpoint.Oldest, checkpoint.Read ?? checkpoint.Next));
        foreach (var lag in checkpoint.Lagging ?? []) Subscriptions.Park(Lag.StreamOf(lag.Stream)!.Value, lag);
        _woken.UnionWith(Subscriptions.StreamsBehind);
    }

    /// <summary>
    /// Makes the agent resume delivery to a stream's subscribers, after looking them up if necessary.
    /// </summary>
    public void Wake(StreamId stream)
    {
        if (!Subscriptions.IsPaused(stream, Now) && _woken.Add(stream)) onWanted();
    }

    public StreamId[] TakeWoken()
    {
        var isKnown = _woken.ToLookup(stream => Subscriptions.CursorsOf(stream).Count > 0);
        StreamId[] woken = [.. isKnown[true], .. isKnown[false].Take(Lookups)];
        _woken.ExceptWith(woken);
        if (_woken.Count > 0) onWanted();
        return woken;
    }

    public void Trim(long oldest)
    {
        // Never trim beyond our own end: the checkpoint may come from another reader that is further ahead.
        Oldest = Math.Max(Oldest, Math.Min(oldest, End));
        _segments.RemoveBelow(Oldest);
        foreach (var cursor in _starved.Where(cursor => cursor.Position < Oldest)) cursor.IsStarved = false;
        _starved.RemoveAll(cursor => !cursor.IsStarved);
    }

    /// <summary>
    /// Holds a newly read page until the agent adds it to the cache. If its entries were visible sooner, a cursor
    /// created in between would start after them and miss them.
    /// </summary>
    /// <returns>The batches to hand to the agent.</returns>
    public List<EventBatch> Offer(Page page)
    {
        _offered = page;
        var now = Now;
        var news = page.Batches.FindAll(batch => !Subscriptions.IsPaused(batch.StreamId, now)
            && (batch.Stored.Count > 0 || Subscriptions.CursorsOf(batch.StreamId).Count == 0));
        if (news.Count == 0) AddToCache([]);
        return news;
    }

    public void AddToCache(IList<IBatchContainer> messages)
    {
        if (IsClosed || _offered is not { } page) return;
        _segments.Append(page);
        (_offered, End) = (null, page.To);
        foreach (var stream in page.Batches.Where(b => b.Stored.Count > 0).Select(b => b.StreamId).Distinct())
            foreach (var cursor in Subscriptions.CursorsOf(stream))
                cursor.NoteEventsFrom(page.From);
    }

    /// <returns>The positions that the cursor which has waited longest needs; null if none waits.</returns>
    public (long From, long To)? Wanted()
    {
        _starved.RemoveAll(cursor => !cursor.IsStarved);
        return _starved is [var first, ..] ? _segments.Around(first.Position, End) : null;
    }

    /// <summary>Puts older entries back into memory, and wakes the cursors that were waiting for them.</summary>
    /// <param name="page">The range that <see cref="Wanted"/> returned, or its first part.</param>
    public void Restore(Page page)
    {
        _segments.Insert(page);
        var served = _starved.FindAll(c => c.IsStarved && c.Position >= page.From && c.Position < page.To);
        foreach (var cursor in served) cursor.IsStarved = false;
        _starved.RemoveAll(cursor => !cursor.IsStarved);
        // Fill the cursors now, before the next page evicts this one.
        _woken.UnionWith(served.Where(cursor => cursor.Fill() || !cursor.IsStarved).Select(cursor => cursor.Stream));
    }

    /// <summary>
    /// Appends the next batches of a cursor's stream to the list. If they are not in memory, requests them from the
    /// store instead.
    /// </summary>
    /// <param name="next">The sequence number to start at; then the one to continue at.</param>
    /// <returns>Whether the end of the queue was reached without finding any.</returns>
    public bool Collect(StreamCursor cursor, ref long next, List<EventBatch> into)
    {
        for (next = Math.Max(next, Oldest * EventBatch.PerEntry); into.Count == 0;)
        {
            if (next >= End * EventBatch.PerEntry) return true;
            if (_segments.Collect(cursor.Stream, next, into) is { } after)
            {
                next = after * EventBatch.PerEntry;
                continue;
            }
            cursor.IsStarved = true;
            _starved.Add(cursor);
            onWanted();
            break;
        }
        return false;
    }

    /// <param name="token">
    /// The token of a batch that the agent has just read. Subscribers' own tokens are handled by
    /// <see cref="Delivery"/>.
    /// </param>
    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token) =>
        Open(streamId, token is null ? Place.At(End) : new(token.SequenceNumber, token.EventIndex));

    /// <summary>
    /// Opens a cursor at the oldest or latest event, as the agent's InitialSubscriptionStartPosition option asks.
    /// </summary>
    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition)
    {
        var lookup = Subscriptions.CursorsOf(streamId).FirstOrDefault(cursor => cursor.Subscription is null);
        var cursor = Open(streamId, lookup?.Place ?? Place.At(End));
        if (startPosition != StreamSubscriptionStartPosition.Latest) cursor.Seek(Place.At(Oldest));
        return QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(cursor);
    }

    public bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems)
    {
        purgedItems = null;
        return false;
    }

    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => QueueAdapterConstants.UNLIMITED_GET_QUEUE_MSG;

    private StreamCursor Open(StreamId stream, Place start)
    {
        var cursor = new StreamCursor(this, stream, start);
        Subscriptions.Add(cursor);
        return cursor;
    }
}
