using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// The position of one subscriber in a queue. The agent takes batches from it, and in the same turn either filters them
/// out or starts their <see cref="Delivery"/>, which pins the cursor until they have arrived.
/// </summary>
internal sealed class StreamCursor(QueueCache cache, StreamId stream, Place start) : IQueueCacheCursor
{
    /// <summary>The batches that were taken from the cache, and not yet given to the agent.</summary>
    private readonly Queue<EventBatch> _ready = new();

    /// <summary>Where to continue reading the cache, after the batches in <c>_ready</c>.</summary>
    private Place _next = start;

    /// <summary>
    /// Whether the stream has no events from <c>_next</c> on. If so, <c>_next</c> may harmlessly trail the queue's end.
    /// </summary>
    private bool _isCaughtUp;

    private EventBatch? _current;
    private Place? _held;

    /// <summary>Since when the next event has been waiting; 0 if that is not known yet.</summary>
    private long _since;

    public StreamId Stream => stream;

    /// <summary>
    /// The subscription's id; null for the cursor that the agent keeps while it looks up a stream's subscribers.
    /// </summary>
    public Guid? Subscription { get; set; }

    /// <summary>The position at which delivery starts if the subscriber wants only new events.</summary>
    public Place Joined { get; private set; } = start;

    public Delivery? Delivery { get; set; }

    public EventFailure? Failure { get; set; }

    /// <summary>
    /// Whether the cursor is waiting for the entry at <see cref="Position"/> to be read from the store.
    /// </summary>
    public bool IsStarved { get; set; }

    public long Position => _next.Position;

    public bool IsHeld => _held is not null;

    /// <summary>The delivery position: the subscriber needs no event before it.</summary>
    public Place Place => _held ?? (_ready.TryPeek(out var ready) ? ready.Place
        : _isCaughtUp && Position < cache.End ? Place.At(cache.End)
        : _next);

    /// <summary>
    /// Whether the subscriber may still need events: some are pending, or it is being asked where it wants to start.
    /// </summary>
    public bool IsBehind => HasEvents || Delivery is { IsAsking: true };

    private bool HasEvents => IsHeld || _ready.Count > 0 || !_isCaughtUp;

    public Lag ToLag() => new(Lag.NameOf(stream), Subscription, Place.Sequence, Place.Index)
    {
        Since = HasEvents ? _since : 0,
        Subscriber = Delivery?.Subscriber.ToString(),
        Failure = Failure,
    };

    public void Resume(Lag lag)
    {
        Seek(Joined = new(lag.Sequence, lag.Index));
        (_since, Failure) = (lag.Since, lag.Subscription == Subscription ? lag.Failure : null);
    }

    public void Seek(Place place)
    {
        // For a replay, measure the wait from now, not from when the events were sent.
        if (place.IsBefore(Place) && Failure is null) _since = cache.Now;
        if (place.Sequence > Failure?.Sequence) Failure = null;
        _ready.Clear();
        (_next, _held, _isCaughtUp, IsStarved) = (place, null, false, false);
    }

    /// <summary>
    /// Pins the cursor at a batch during its delivery. Unless <see cref="Release"/> follows, the agent gets this batch
    /// and the later ones again.
    /// </summary>
    public void Hold(EventBatch first)
    {
        (_held, _since) = (first.Place, Math.Max(_since, first.Stored.SentAt));
        if (_since == 0) _since = cache.Now;
    }

    public void Release() => _held = null;

    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _current;
    }

    public bool MoveNext()
    {
        if (cache.IsClosed) return false;
        if (_held is { } undelivered) Seek(undelivered);
        Fill();
        if (Place.Sequence > Failure?.Sequence) Failure = null;
        if (_ready.TryDequeue(out _current)) return true;
        if (!_isCaughtUp) return false;
        _since = 0;
        Delivery?.AskWhereToStart();
        return false;
    }

    /// <returns>Whether it has batches for the agent.</returns>
    public bool Fill()
    {
        while (_ready.Count == 0 && !_isCaughtUp && !IsStarved)
        {
            var (found, next) = (new List<EventBatch>(), _next.Sequence);
            _isCaughtUp = cache.Collect(this, ref next, found);
            foreach (var batch in found)
                foreach (var part in batch.For(Subscription, batch.Sequence == _next.Sequence ? _next.Index : 0))
                    _ready.Enqueue(part);
            if (next != _next.Sequence) _next = new(next, 0);
        }
        return _ready.Count > 0;
    }

    /// <summary>Notifies the cursor that its stream has new events at or after this position.</summary>
    public void NoteEventsFrom(long position)
    {
        if (_isCaughtUp && Position < position) _next = Place.At(position);
        _isCaughtUp = false;
    }

    /// <summary>Does nothing, because the Delivery class has already recorded the failure.</summary>
    public void RecordDeliveryFailure()
    {
    }

    public void Refresh(StreamSequenceToken token)
    {
    }

    public void Dispose()
    {
        cache.Subscriptions.Remove(this);
        (_held, IsStarved) = (null, false);
    }
}

/// <summary>The position of an event in a queue: the sequence number and event index of its stream token.</summary>
/// <param name="Index">The index of an event in its batch; 0: the whole batch.</param>
internal readonly record struct Place(long Sequence, int Index)
{
    public long Position => Sequence / EventBatch.PerEntry;

    public static Place At(long position) => new(position * EventBatch.PerEntry, 0);

    public Place Next() => Index == 0 ? new(Sequence + 1, 0) : new(Sequence, Index + 1);

    public bool IsBefore(Place other) => (Sequence, Index).CompareTo((other.Sequence, other.Index)) < 0;
}
