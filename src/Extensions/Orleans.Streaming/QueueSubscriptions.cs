using Microsoft.Extensions.Logging;

namespace OrleansKv.Streaming;

/// <summary>
/// Tracks the cursors of a queue. Also keeps ("parks") the positions of lagging subscribers that have no cursor,
/// because the agent has not looked them up yet or has stopped.
/// </summary>
/// <remarks>
/// For a new stream the agent opens a cursor, looks up the subscribers, opens and attaches a cursor for each, and
/// disposes the first one. All calls are made in its turns.
/// </remarks>
internal sealed class QueueSubscriptions(ILogger log)
{
    /// <summary>
    /// The longest retry delay after a failed lookup of subscribers, in milliseconds. A lookup blocks the agent's
    /// reads.
    /// </summary>
    private const long LongestPause = 10_000;

    private readonly Dictionary<StreamId, OfStream> _streams = [];

    public IEnumerable<Lag> Lags => _streams.Values.Where(stream => stream.IsBehind).SelectMany(stream =>
        stream.Cursors.Where(cursor => cursor.IsBehind).Select(cursor => cursor.ToLag()).Concat(stream.Parked.Values));

    public IEnumerable<StreamId> StreamsBehind => _streams.Where(pair => pair.Value.IsBehind).Select(pair => pair.Key);

    public IReadOnlyCollection<StreamCursor> CursorsOf(StreamId stream) =>
        _streams.GetValueOrDefault(stream)?.Cursors ?? [];

    public StreamCursor? Find(StreamId stream, Guid subscription) =>
        _streams.GetValueOrDefault(stream)?.Attached.GetValueOrDefault(subscription);

    /// <summary>Whether a lookup of the stream's subscribers is in progress, or has to be repeated.</summary>
    public bool AwaitsLookup(StreamId id) => _streams.TryGetValue(id, out var stream)
        && (stream.Parked.ContainsKey(Guid.Empty) || stream.Cursors.Any(cursor => cursor.Subscription is null));

    /// <summary>Whether a stream is backing off after a failed lookup of its subscribers.</summary>
    public bool IsPaused(StreamId stream, long now) =>
        // Ignore a pause beyond the maximum: it means that the clock was set back.
        _streams.GetValueOrDefault(stream)?.PausedUntil - now is > 0 and var left && left <= LongestPause;

    public void Park(StreamId stream, Lag lag)
    {
        var (parked, id) = (Of(stream).Parked, lag.Subscription ?? Guid.Empty);
        if (!parked.TryGetValue(id, out var other) || lag.Sequence <= other.Sequence) parked[id] = lag;
    }

    public void Add(StreamCursor cursor)
    {
        var stream = Of(cursor.Stream);
        if (stream.Parked.TryGetValue(Guid.Empty, out var all) && all.Sequence <= cursor.Place.Sequence)
            cursor.Resume(all);
        stream.Cursors.Add(stream.Newest = cursor);
    }

    /// <summary>
    /// Assigns the stream's newest cursor to a subscription, and resumes from its saved position if it has one.
    /// </summary>
    /// <returns>Null if the subscription already has a cursor.</returns>
    public StreamCursor? Attach(StreamId id, Guid subscription)
    {
        var stream = Of(id);
        if (stream.Newest is not { } cursor || !stream.Attached.TryAdd(subscription, cursor)) return null;
        (cursor.Subscription, cursor.Failure) = (subscription, null);
        if (stream.Parked.Remove(subscription, out var lag)) cursor.Resume(lag);
        return cursor;
    }

    public void NoteLookup(StreamId stream, int subscribers) => Of(stream).Found = subscribers;

    public void NoteFailedLookup(StreamId id, Exception error, long now)
    {
        foreach (var cursor in CursorsOf(id).Where(cursor => cursor.Subscription is null))
        {
            cursor.Failure = new(cursor.Place.Sequence, cursor.Failure?.Since ?? now, EventFailure.Describe(error));
            Of(id).PausedUntil = now + Math.Min(now - cursor.Failure.Since, LongestPause);
        }
    }

    public void Remove(StreamCursor cursor)
    {
        if (!_streams.TryGetValue(cursor.Stream, out var stream) || !stream.Cursors.Remove(cursor)) return;
        if (cursor.Subscription is null && stream.Attached.Count >= stream.Found)
        {
            foreach (var gone in stream.Parked.Keys.Where(id => id != Guid.Empty))
                log.SubscriptionGone(gone, cursor.Stream);
            stream.Parked.Clear();
        }
        else if (cursor.IsBehind) Park(cursor.Stream, cursor.ToLag());
        if (cursor.Subscription is { } subscription) stream.Attached.Remove(subscription);
        else stream.Found = null;
        if (stream.IsEmpty) _streams.Remove(cursor.Stream);
    }

    public void Unsubscribe(StreamId id, Guid subscription)
    {
        if (_streams.TryGetValue(id, out var stream) && stream.Parked.Remove(subscription) && stream.IsEmpty)
            _streams.Remove(id);
    }

    private OfStream Of(StreamId id) => _streams.TryGetValue(id, out var stream) ? stream : _streams[id] = new();

    private sealed class OfStream
    {
        public HashSet<StreamCursor> Cursors { get; } = [];

        public StreamCursor? Newest { get; set; }

        public Dictionary<Guid, StreamCursor> Attached { get; } = [];

        /// <summary>
        /// The positions of lagging subscribers without a cursor, by subscription. The empty id stands for all others.
        /// </summary>
        public Dictionary<Guid, Lag> Parked { get; } = [];

        /// <summary>How many subscribers the current lookup has found.</summary>
        public int? Found { get; set; }

        public long PausedUntil { get; set; }

        public bool IsEmpty => Cursors.Count + Parked.Count == 0;

        public bool IsBehind => Parked.Count > 0 || Cursors.Any(cursor => cursor.IsBehind);
    }
}
