using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// The place of one subscriber in a queue. A batch counts as delivered when the agent comes back for the next one
/// without having reported a failure.
/// </summary>
internal sealed class StreamCursor : IQueueCacheCursor
{
    private readonly QueueCache _cache;
    private readonly QueueCache.Subscribers _siblings;
    private readonly (long Sequence, int Index) _start;

    /// <summary>Taken from the cache, and not given to the agent yet.</summary>
    private Queue<EventBatch> _ready = new();

    /// <summary>Given to the agent, and not known to be delivered.</summary>
    private readonly List<EventBatch> _taken = [];

    /// <summary>The sequence number after the batches that are ready.</summary>
    private long _next;

    /// <summary>The stream has no events from there on, so that number may be far behind without harm.</summary>
    private bool _isCaughtUp;

    /// <summary>The agent is still adding to what it has taken, in one turn.</summary>
    private bool _isGathering;

    private bool _hasFailed;
    private long? _failingSince;

    public StreamCursor(
        QueueCache cache, QueueCache.Subscribers siblings, StreamId stream, long sequence, int eventIndex)
    {
        (_cache, _siblings, Stream, _start, _next) = (cache, siblings, stream, (sequence, eventIndex), sequence);
        UsedAt = cache.Time.GetTimestamp();
        if (siblings.LastServed is { Only: 0 } served && served.Sequence == sequence)
        {
            Enqueue(served);
            _next++;
        }
    }

    public StreamId Stream { get; }

    /// <summary>It waits for the entry at its <see cref="Position"/> to be read from the store.</summary>
    public bool IsStarved { get; set; }

    public long Position => _next / EventBatch.PerEntry;

    /// <summary>A timestamp of the last call by the agent.</summary>
    public long UsedAt { get; private set; }

    /// <summary>The first position that its subscriber may still need; null if it has everything.</summary>
    public long? Needed => (_taken is [var first, ..] ? first.Sequence
        : _ready.TryPeek(out var ready) ? ready.Sequence
        : _isCaughtUp ? (long?)null : _next) / EventBatch.PerEntry;

    public IBatchContainer? GetCurrent(out Exception? exception)
    {
        exception = null;
        return _taken.LastOrDefault();
    }

    public bool MoveNext()
    {
        UsedAt = _cache.Time.GetTimestamp();
        if (!_isGathering) EndDelivery();
        if (_ready.Count == 0) Fill();
        if (!_ready.TryDequeue(out var batch)) return _isGathering = false;
        _taken.Add(_siblings.LastServed = batch);
        if (_cache.Gathers && !_isGathering)
        {
            _isGathering = true;
            // This runs after the agent's turn, and before the turn that gets the answer of the consumer.
            Task.Factory.StartNew(
                () => _isGathering = false, CancellationToken.None, TaskCreationOptions.None, TaskScheduler.Current)
                .Ignore();
        }
        return true;
    }

    /// <returns>Whether it has batches for the agent.</returns>
    public bool Fill()
    {
        if (_isCaughtUp || IsStarved) return false;
        var found = new List<EventBatch>();
        do
        {
            found.Clear();
            _isCaughtUp = _cache.Collect(this, ref _next, found);
            found.ForEach(Enqueue);
        }
        while (_ready.Count == 0 && found.Count > 0);
        return _ready.Count > 0;
    }

    /// <summary>The entries from this position on have new events of its stream.</summary>
    public void NoteEventsFrom(long position)
    {
        if (!_isCaughtUp) return;
        (_next, _isCaughtUp) = (Math.Max(_next, position * EventBatch.PerEntry), false);
        UsedAt = _cache.Time.GetTimestamp();
    }

    public void RecordDeliveryFailure() => _hasFailed = true;

    public void Refresh(StreamSequenceToken token)
    {
    }

    public void Dispose()
    {
        _cache.Remove(this);
        IsStarved = false;
    }

    private void Enqueue(EventBatch batch)
    {
        if (batch.Sequence != _start.Sequence) _ready.Enqueue(batch);
        else foreach (var part in batch.From(_start.Index)) _ready.Enqueue(part);
    }

    private void EndDelivery()
    {
        if (_hasFailed && _cache.Time.GetElapsedTime(_failingSince ??= UsedAt) < _cache.Redelivery)
            _ready = new([.. _taken, .. _ready]);
        else
        {
            if (_hasFailed) _taken.ForEach(batch => _cache.Log.EventSkipped(Stream, batch.SequenceToken));
            _failingSince = null;
        }
        _hasFailed = false;
        _taken.Clear();
    }
}
