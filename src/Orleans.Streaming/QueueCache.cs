using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// A queue as the subscribers at its pulling agent see it: all of the retention, although only a part is in memory. It
/// knows which entries they still need. Orleans' own caches know neither, so they would lose events in a crash.
/// </summary>
/// <remarks>
/// Only the agent calls it, one turn at a time. Its calls cannot wait: a cursor that reaches entries which are not in
/// memory finds no data, and the reader runs it again when it has read them. So a slow subscriber delays no other.
/// </remarks>
/// <param name="onWanted">Wakes the reader.</param>
internal sealed class QueueCache(
    StreamPullingAgentOptions agent, Action onWanted, TimeProvider time, ILogger log, long maxBytes = 16 * 1024 * 1024)
    : IQueueCache
{
    /// <summary>A token further above the head was issued by another provider: no reader is that far ahead.</summary>
    private const long ForeignDistance = 1_000_000;

    /// <summary>Orleans' default would skip an event after a minute, which an outage easily takes.</summary>
    private static readonly TimeSpan DefaultRedelivery = TimeSpan.FromHours(1);

    private readonly Segments _segments = new(maxBytes);
    private readonly Dictionary<StreamId, Subscribers> _streams = [];

    /// <summary>The cursors that wait for the store, served in turn.</summary>
    private readonly List<StreamCursor> _starved = [];

    /// <summary>Subscriptions that have no cursor yet, with the end of the queue when they arrived.</summary>
    private readonly Dictionary<Guid, (long Position, long At)> _handshakes = [];

    /// <summary>Read, and on its way through the agent to <see cref="AddToCache"/>.</summary>
    private Page? _offered;

    private long _oldest;

    /// <summary>From here on, entries may be needed by cursors that are gone, or that were never created.</summary>
    private long _unsettled;

    public bool HasStarted => End > 0;

    /// <summary>The position after the last entry that was read.</summary>
    public long End { get; private set; }

    /// <summary>The last position in the store, as far as the reader knows.</summary>
    public long Head { get; set; }

    /// <summary>The agent takes several batches from a cursor before it delivers them.</summary>
    public bool Gathers => agent.BatchContainerBatchSize > 1;

    /// <summary>How long an event is offered again after the agent has given up on it.</summary>
    public TimeSpan Redelivery =>
        agent.MaxEventDeliveryTime == StreamPullingAgentOptions.DEFAULT_MAX_EVENT_DELIVERY_TIME
            ? DefaultRedelivery
            : TimeSpan.Zero;

    public TimeProvider Time => time;

    public ILogger Log => log;

    public void Start(QueueCheckpoint checkpoint) => (_oldest, End, _unsettled) =
        (checkpoint.Oldest, checkpoint.Next, checkpoint.Next);

    /// <summary>
    /// The agent asks for more, so it is not shutting down: it has given a cursor to every subscriber of what it has
    /// read, and those that it has disposed need nothing.
    /// </summary>
    public void Settle() => _unsettled = End;

    /// <summary>The first position that a subscriber may still need.</summary>
    public long Needed()
    {
        foreach (var (id, _) in _handshakes.Where(pair => IsAbandoned(pair.Value.At)).ToList()) _handshakes.Remove(id);
        return Behind().Select(cursor => cursor.Needed!.Value).Concat(_handshakes.Values.Select(pin => pin.Position))
            .Append(_unsettled).Min();
    }

    public HashSet<StreamId> StreamsBehind() => [.. Behind().Select(cursor => cursor.Stream)];

    public void BeginHandshake(Guid subscription) => _handshakes[subscription] = (End, time.GetTimestamp());

    public void EndHandshake(Guid subscription) => _handshakes.Remove(subscription);

    public void Trim(long oldest)
    {
        // Another reader may be ahead of this one.
        _oldest = Math.Max(_oldest, Math.Min(oldest, End));
        _segments.RemoveBelow(_oldest);
        foreach (var cursor in _starved.Where(cursor => cursor.Position < _oldest)) cursor.IsStarved = false;
        _starved.RemoveAll(cursor => !cursor.IsStarved);
    }

    /// <summary>
    /// New entries become visible only in the turn in which the agent looks at them. A cursor that is created in
    /// between would start after them.
    /// </summary>
    /// <returns>What the agent has to see.</returns>
    public List<EventBatch> Offer(Page page)
    {
        _offered = page;
        var news = page.Batches.FindAll(batch => batch.Stored.Count > 0 || !_streams.ContainsKey(batch.StreamId));
        if (news.Count == 0) AddToCache([]);
        return news;
    }

    public void AddToCache(IList<IBatchContainer> messages)
    {
        if (_offered is not { } page) return;
        _segments.Append(page);
        (_offered, End) = (null, page.To);
        foreach (var stream in page.Batches.Where(b => b.Stored.Count > 0).Select(b => b.StreamId).Distinct())
            foreach (var cursor in _streams.GetValueOrDefault(stream)?.Cursors ?? [])
                cursor.NoteEventsFrom(page.From);
    }

    /// <returns>The positions that the cursor which has waited longest needs; null if none waits.</returns>
    public (long From, long To)? Wanted()
    {
        _starved.RemoveAll(cursor => !cursor.IsStarved);
        return _starved is [var first, ..] ? _segments.Around(first.Position, End) : null;
    }

    /// <param name="page">The start of what was <see cref="Wanted"/>.</param>
    /// <returns>The streams whose cursors can continue.</returns>
    public List<StreamId> Restore(Page page)
    {
        _segments.Insert(page);
        var served = _starved.FindAll(c => c.IsStarved && c.Position >= page.From && c.Position < page.To);
        foreach (var cursor in served) cursor.IsStarved = false;
        _starved.RemoveAll(cursor => !cursor.IsStarved);
        // They take their batches now, before the next page evicts this one.
        return [.. served.Where(cursor => cursor.Fill()).Select(cursor => cursor.Stream)];
    }

    /// <summary>Adds the next batches of a cursor's stream, if they are in memory.</summary>
    /// <param name="next">The sequence number to start at; then the one to continue at.</param>
    /// <returns>Whether the end of the queue was reached without finding any.</returns>
    public bool Collect(StreamCursor cursor, ref long next, List<EventBatch> into)
    {
        for (next = Math.Max(next, _oldest * EventBatch.PerEntry); into.Count == 0;)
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

    public void Remove(StreamCursor cursor)
    {
        if (!_streams.TryGetValue(cursor.Stream, out var subscribers) || !subscribers.Cursors.Remove(cursor)) return;
        if (subscribers.Cursors.Count == 0) _streams.Remove(cursor.Stream);
        _unsettled = Math.Min(_unsettled, cursor.Needed ?? End);
    }

    public IQueueCacheCursor GetCacheCursor(StreamId streamId, StreamSequenceToken? token)
    {
        if (token is null) return Open(streamId, End * EventBatch.PerEntry, 0);
        var position = token.SequenceNumber / EventBatch.PerEntry;
        if (position > Head + ForeignDistance)
            throw new QueueCacheMissException(token, TokenAt(_oldest), TokenAt(End));
        if (position < _oldest && _oldest > 1) log.ResumedTooLate(streamId, token);
        return Open(streamId, token.SequenceNumber, token.EventIndex);

        static EventSequenceTokenV2 TokenAt(long position) => new(position * EventBatch.PerEntry);
    }

    public QueueCacheCursorResult<IQueueCacheCursor> TryGetCacheCursorAtPosition(
        StreamId streamId, StreamSubscriptionStartPosition startPosition) =>
        QueueCacheCursorResult<IQueueCacheCursor>.FromCursor(Open(
            streamId, (startPosition == StreamSubscriptionStartPosition.Latest ? End : _oldest) * EventBatch.PerEntry,
            0));

    public bool TryPurgeFromCache([MaybeNullWhen(false)] out IList<IBatchContainer> purgedItems)
    {
        purgedItems = null;
        return false;
    }

    public bool IsUnderPressure() => false;

    public int GetMaxAddCount() => QueueAdapterConstants.UNLIMITED_GET_QUEUE_MSG;

    private StreamCursor Open(StreamId stream, long sequence, int eventIndex)
    {
        if (!_streams.TryGetValue(stream, out var subscribers)) _streams[stream] = subscribers = new();
        var cursor = new StreamCursor(this, subscribers, stream, sequence, eventIndex);
        subscribers.Cursors.Add(cursor);
        return cursor;
    }

    private IEnumerable<StreamCursor> Behind() => _streams.Values.SelectMany(subscribers => subscribers.Cursors)
        .Where(cursor => cursor.Needed is not null && (cursor.IsStarved || !IsAbandoned(cursor.UsedAt)));

    /// <summary>
    /// The agent may keep a subscription that it no longer runs, which must not keep entries for good.
    /// </summary>
    private bool IsAbandoned(long usedAt) => agent.MaxEventDeliveryTime > TimeSpan.Zero
        && time.GetElapsedTime(usedAt) - DefaultRedelivery > agent.MaxEventDeliveryTime;

    /// <summary>The cursors of one stream.</summary>
    public sealed class Subscribers
    {
        public HashSet<StreamCursor> Cursors { get; } = [];

        /// <summary>
        /// A consumer answers a batch that it already has with its token, and the agent then skips it with a new
        /// cursor. That cursor must find it immediately, or it would be sent again, without end.
        /// </summary>
        public EventBatch? LastServed { get; set; }
    }
}
