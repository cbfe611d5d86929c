using System.Globalization;
using Microsoft.Extensions.Logging;
using Orleans.Serialization;
using OrleansKv.Client;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

[GenerateSerializer, Immutable, Alias("OrleansKv.StoredLetter")]
internal sealed record StoredLetter(
    [property: Id(0)] EventBatch Batch, [property: Id(1)] Guid Subscription, [property: Id(2)] GrainId Subscriber,
    [property: Id(3)] DateTimeOffset At, [property: Id(4)] string Error);

/// <summary>Stores the dead letters of one queue, and limits their number and size.</summary>
/// <param name="maxCount">The most letters kept, so that a subscriber that always fails cannot fill the disks.</param>
internal sealed class QueueLetters(
    StoredQueues queues, int queue, Serializer serializer, ILogger log, int maxCount = 10_000,
    long maxBytes = 256 * 1024 * 1024)
{
    private readonly string _prefix = string.Create(CultureInfo.InvariantCulture, $"{queues.DeadLetters}{queue}/");

    /// <summary>
    /// How many letters this reader has added. <c>_counted</c> is its value when the letters were last counted.
    /// </summary>
    private int _added;
    private int _counted = -1;
    private long _countedAt;

    /// <summary>The number of letters as of the last <see cref="TrimAsync"/>.</summary>
    public int Count { get; private set; }

    private bool IsEmpty => Volatile.Read(ref _counted) == Volatile.Read(ref _added) && Count == 0;

    public async Task AddAsync(EventBatch batch, Consumer consumer, string error, CancellationToken cancellation)
    {
        var key = KeyOf(batch, consumer.Subscription);
        var letter = new StoredLetter(batch, consumer.Subscription, consumer.Grain, RealTime.Clock.GetUtcNow(), error);
        await queues.Store.SetAsync(key, new(serializer.SerializeToArray(letter), Value.Binary), null, cancellation)
            .ConfigureAwait(false);
        Interlocked.Increment(ref _added);
        log.EventSkipped(consumer.Grain, batch.StreamId, batch.SequenceToken, key[queues.DeadLetters.Length..], error);
    }

    /// <returns>
    /// Whether all batches are already dead letters of the subscription; false if the store does not answer.
    /// </returns>
    public async Task<bool> HasAllAsync(EventBatch[] batches, Guid subscription, CancellationToken cancellation)
    {
        if (IsEmpty) return false;
        foreach (var batch in batches)
            if (await queues.Store.Client.TryGetAsync(KeyOf(batch, subscription), null, cancellation)
                .ConfigureAwait(false) is not ReadResult.Found)
                return false;
        return true;
    }

    /// <summary>
    /// Counts the dead letters, and deletes those beyond the limits. The more there are, the less often this runs.
    /// </summary>
    public async Task TrimAsync(CancellationToken cancellation)
    {
        if (IsEmpty || RealTime.Clock.GetElapsedTime(_countedAt).TotalSeconds < Count / 500) return;
        _countedAt = RealTime.Clock.GetTimestamp();
        var added = Volatile.Read(ref _added);
        var all = await queues.Store.Client
            .ListRangeAsync(new KeyRange { Prefix = _prefix }, values: false, null, cancellation)
            .Select(entry => entry.Key).ToListAsync(cancellation).ConfigureAwait(false);
        var excess = ExcessOf(all);
        Count = all.Count - excess.Count;
        Volatile.Write(ref _counted, added);
        foreach (var keys in excess.Chunk(100))
            await Task.WhenAll(keys.Select(key => queues.Store.DeleteAsync(key, null, cancellation)))
                .ConfigureAwait(false);
        if (excess.Count > 0) log.LettersDropped(excess.Count, _prefix);
    }

    private static int SizeOf(string key) =>
        int.TryParse(key.Split('-')[^1], CultureInfo.InvariantCulture, out var size) ? size : 0;

    /// <summary>
    /// Identifies the class of a letter's implicit subscriber; empty for an explicit one. Orleans begins the id of an
    /// implicit subscription with a hash of the class.
    /// </summary>
    private static string ClassOf(string key) =>
        key.Split('-') is [.., var id, _] && Guid.TryParse(id, out var parsed) && Consumer.IsImplicit(parsed)
            ? id[..8]
            : "";

    /// <summary>
    /// Selects the letters to delete: the oldest of the classes that use most of the limits. Every event of a removed
    /// class becomes a letter, and those must not displace the few letters of other subscribers.
    /// </summary>
    private List<string> ExcessOf(List<string> oldestFirst)
    {
        var ranked = new List<(string Key, double Share)>();
        foreach (var letters in oldestFirst.GroupBy(ClassOf))
        {
            var share = 0.0;
            foreach (var key in letters.Reverse())
            {
                share += Math.Max(1.0 / maxCount, (double)SizeOf(key) / maxBytes);
                ranked.Add((key, share));
            }
        }
        var (kept, bytes, excess) = (0, 0L, new List<string>());
        foreach (var (key, _) in ranked.OrderBy(letter => letter.Share))
        {
            bytes += SizeOf(key);
            if (kept < maxCount && bytes <= maxBytes) kept++;
            else excess.Add(key);
        }
        return excess;
    }

    /// <summary>
    /// The key of a letter. It is the same at every attempt, sorts in the order of the queue, and includes the size for
    /// the bound.
    /// </summary>
    private string KeyOf(EventBatch batch, Guid subscription) => string.Create(
        CultureInfo.InvariantCulture,
        $"{_prefix}{batch.Sequence:D19}-{batch.Only:D6}-{subscription:N}-{batch.Stored.Bytes}");
}
