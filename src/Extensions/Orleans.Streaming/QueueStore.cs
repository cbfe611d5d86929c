using System.Text.Json;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;
using OrleansKv.Client;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>The event batches read from a range of queue positions. From is inclusive, and To is exclusive.</summary>
internal sealed record Page(long From, long To, List<EventBatch> Batches);

/// <summary>Reads and trims the entries of one stream queue in the store, and loads and saves its checkpoint.</summary>
/// <remarks>
/// Calls throw a <see cref="KeyValueException"/> or an <see cref="OrleansException"/> if the store fails. While a queue
/// moves to another silo it may have two readers; a delivery by either one counts.
/// </remarks>
internal sealed class QueueStore(StoredQueues queues, int queue, Serializer serializer, ILogger log)
{
    /// <summary>The most entries in one read. The store also ends a page at 4 MiB.</summary>
    private const int PageEntries = 200;

    /// <summary>The most entries that are deleted together. More would delay the writes of producers.</summary>
    private const int TrimEntries = 100;

    /// <summary>
    /// The most pages deleted in one trim. With a trim every second, that is faster than a queue can grow.
    /// </summary>
    private const int TrimPages = 20;

    private readonly ProviderStore _store = queues.Store;
    private readonly string _prefix = queues.EntriesOf(queue);
    private readonly string _checkpointKey = queues.CheckpointOf(queue);
    private volatile QueueCheckpoint _checkpoint = QueueCheckpoint.Start;

    /// <summary>
    /// A later checkpoint that the store has refused for lack of room; null if there is none. Trimming follows it, or a
    /// store that events have filled would stay full. It frees only delivered entries, and readers skip their gap.
    /// </summary>
    private volatile QueueCheckpoint? _refused;

    /// <summary>The revision of the checkpoint; 0: it is not stored yet.</summary>
    private long _revision;

    /// <summary>The queue position below which all entries have been deleted.</summary>
    private long _trimmed = 1;

    public string Name => _prefix;

    public QueueCheckpoint Checkpoint => _refused ?? _checkpoint;

    private string HeadKey => SequenceKeys.HeadOf(_prefix);

    /// <returns>The last position; 0 if there never was an entry.</returns>
    public async Task<long> ReadHeadAsync(CancellationToken cancellation) =>
        await _store.GetAsync(HeadKey, cancellation).ConfigureAwait(false) is { } head
            ? SequenceKeys.PositionIn(head.Value) ?? 0
            : 0;

    /// <summary>Yields the queue's last position whenever it changes. Intermediate positions may be skipped.</summary>
    public IAsyncEnumerable<long> WatchHeadAsync(CancellationToken cancellation) =>
        _store.Client.WatchAsync(HeadKey, new() { Snapshot = true }, cancellation).OfType<StoreEvent.Put>()
            .Select(head => SequenceKeys.PositionIn(head.Value!) ?? 0);

    /// <summary>Reads one page of entries, which may end before the requested range does.</summary>
    /// <param name="to">
    /// The exclusive end: at most one above a known head position, so that all entries in the range have been written.
    /// </param>
    /// <param name="looksAhead">Whether to read beyond that end too, up to the first gap.</param>
    public async Task<Page> ReadAsync(long from, long to, bool looksAhead, CancellationToken cancellation)
    {
        var end = looksAhead ? to + PageEntries : to;
        var range = new ListQuery(_prefix, null, (int)Math.Min(PageEntries, end - from))
        {
            From = SequenceKeys.KeyAt(_prefix, from),
            To = SequenceKeys.KeyAt(_prefix, end),
        };
        EntryPage page;
        while ((page = await _store.Client.ListPageAsync(range, values: true, cancellation).ConfigureAwait(false)) is
            { Entries: [], Cursor: { } cursor })
            range = range with { After = cursor };
        var (batches, next) = (new List<EventBatch>(), from);
        foreach (var entry in page.Entries)
        {
            if (SequenceKeys.PositionOf(_prefix, entry.Key) is not { } position) continue;
            if (position > Math.Max(next, to)) return new(from, Math.Max(next, to), batches);
            batches.AddRange(Decode(entry).Select((stored, index) =>
                new EventBatch(serializer) { Stored = stored, Sequence = position * EventBatch.PerEntry + index }));
            next = position + 1;
        }
        return new(from, Math.Max(next, page.Cursor is null ? to : Math.Min(to, from + 1)), batches);
    }

    /// <summary>
    /// Whether the batch with this sequence number, or the one before it in the same entry, belongs to the stream.
    /// </summary>
    public async Task<bool> HasAsync(StreamId stream, long sequence, CancellationToken cancellation)
    {
        var position = sequence / EventBatch.PerEntry;
        if (position > await ReadHeadAsync(cancellation).ConfigureAwait(false)) return false;
        var entry = await ReadAsync(position, position + 1, looksAhead: false, cancellation).ConfigureAwait(false);
        return entry.Batches.Exists(batch => batch.StreamId == stream && sequence - batch.Sequence is 0 or 1);
    }

    public async Task LoadCheckpointAsync(CancellationToken cancellation)
    {
        var found = await _store.GetAsync(_checkpointKey, cancellation).ConfigureAwait(false);
        try
        {
            _checkpoint = found is null ? QueueCheckpoint.Start : QueueCheckpoint.Parse(found.Value);
            if ((found?.Revision ?? 0) != _revision) _refused = null; // another reader's checkpoint is newer
            _revision = found?.Revision ?? 0;
        }
        catch (JsonException)
        {
            throw new OrleansException(
                $"The key '{_checkpointKey}' is not a checkpoint. Delete it to deliver all stored events again.");
        }
    }

    /// <inheritdoc cref="QueueCheckpoint.With" path="/param"/>
    public async Task SaveCheckpointAsync(Lag[] lags, long end, long recent, CancellationToken cancellation)
    {
        var needed = lags.Select(lag => lag.Position).Append(end).Min();
        while (Checkpoint.Advance(needed, RealTime.Clock.GetUtcNow(), queues.Retention).With(lags, end, recent)
            is var moved && !ReferenceEquals(moved, _checkpoint))
        {
            var unchanged = _revision == 0 ? WriteOptions.IfAbsent : WriteOptions.IfRevision(_revision);
            var result = await _store.Client.TrySetAsync(_checkpointKey, moved.ToValue(), unchanged, cancellation)
                .ConfigureAwait(false);
            if (result is WriteResult.ConditionFailed)
            {
                await LoadCheckpointAsync(cancellation).ConfigureAwait(false);
                continue;
            }
            if (result is WriteResult.InsufficientStorage) _refused = moved;
            _revision = result.OrThrow(_checkpointKey).Revision;
            _checkpoint = moved;
            _refused = null;
        }
    }

    /// <summary>
    /// Deletes entries below the oldest position of the checkpoint, or a part of them if they are many.
    /// </summary>
    public async Task TrimAsync(CancellationToken cancellation)
    {
        var oldest = Checkpoint.Oldest;
        if (_trimmed >= oldest) return;
        var range = new ListQuery(_prefix, null, TrimEntries)
        {
            From = SequenceKeys.KeyAt(_prefix, _trimmed),
            To = SequenceKeys.KeyAt(_prefix, oldest),
        };
        for (var pages = 0; pages < TrimPages && _trimmed < oldest; pages++)
        {
            var page = await _store.Client.ListPageAsync(range, values: false, cancellation).ConfigureAwait(false);
            var results = await _store.Client.BatchAsync(
                [.. page.Entries.Select(entry => new BatchOperation.Delete(entry.Key))], null, cancellation)
                .ConfigureAwait(false);
            if (results.Any(result =>
                result is not BatchResult.Written { Result: WriteResult.Committed or WriteResult.ConditionFailed }))
                return;
            _trimmed = page.Cursor is null ? oldest : SequenceKeys.PositionOf(_prefix, page.Cursor) ?? _trimmed;
            range = range with { After = page.Cursor };
        }
    }

    private StoredEvents[] Decode(KeyEntry entry)
    {
        try
        {
            return serializer.Deserialize<StoredEvents[]>(entry.Value!.Bytes.Span) ?? [];
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            log.EntryUnreadable(entry.Key, e.Message);
            return [];
        }
    }
}
