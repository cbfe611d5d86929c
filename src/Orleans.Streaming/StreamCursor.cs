using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// The place of one subscriber in a queue. The agent takes batches from it, and in the same turn either filters them
/// out or starts their <see cref="Delivery"/>, which holds the cursor until they have arrived.
/// </summary>
internal sealed class StreamCursor(QueueCache cache, StreamId stream, Place start) : IQueueCacheCursor
{
    /// <summary>Taken from the cache, and not given to the agent yet.</summary>
    private readonly Queue<EventBatch> _ready = new();

    /// <summary>The place after the batches that are ready.</summary>
    private Place _next = start;

    /// <summary>The stream has no events from there on, so that place may be far behind without harm.</summary>
    private bool _isCaughtUp;

    private EventBatch? _current;
    private Place? _held;

    /// <summary>Since when the next event has been waiting; 0 if that is not known yet.</summary>
    private long _since;

    public StreamId Stream => stream;

    /// <summary>Null for the cursor that the agent keeps while it looks up the subscribers of a stream.</summary>
    public Guid? Subscription { get; set; }

    /// <summary>Where a subscriber starts that wants only new events.</summary>
    public Place Joined { get; private set; } = start;

    public Delivery? Delivery { get; set; }

    public EventFailure? Failure { get; set; }

    /// <summary>It waits for the entry at its <see cref="Position"/> to be read from the store.</summary>
    public bool IsStarved { get; set; }

    public long Position => _next.Position;

    public bool IsHeld => _held is not null;

    /// <summary>The subscriber has all events before this place.</summary>
    public Place Place => _held ?? (_ready.TryPeek(out var ready) ? ready.Place
        : _isCaughtUp && Position < cache.End ? Place.At(cache.End)
        : _next);

    /// <summary>A subscriber that has not answered yet may want earlier events.</summary>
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
        // The events of a replay have not been waiting since they were sent.
        if (place.IsBefore(Place) && Failure is null) _since = cache.Now;
        if (place.Sequence > Failure?.Sequence) Failure = null;
        _ready.Clear();
        (_next, _held, _isCaughtUp, IsStarved) = (place, null, false, false);
    }

    /// <summary>Unless <see cref="Release"/> follows, the agent gets this batch and the later ones again.</summary>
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

    /// <summary>The entries from this position on have new events of its stream.</summary>
    public void NoteEventsFrom(long position)
    {
        if (_isCaughtUp && Position < position) _next = Place.At(position);
        _isCaughtUp = false;
    }

    /// <summary>The delivery has already recorded it.</summary>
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

/// <summary>The numbers of a token.</summary>
/// <param name="Index">The index of an event in its batch; 0: the whole batch.</param>
internal readonly record struct Place(long Sequence, int Index)
{
    public long Position => Sequence / EventBatch.PerEntry;

    public static Place At(long position) => new(position * EventBatch.PerEntry, 0);

    public Place Next() => Index == 0 ? new(Sequence + 1, 0) : new(Sequence, Index + 1);

    public bool IsBefore(Place other) => (Sequence, Index).CompareTo((other.Sequence, other.Index)) < 0;
}
