using System.Diagnostics.Metrics;
using System.Net;
using System.Threading.RateLimiting;

namespace OrleansKv.Engine;

/// <summary>
/// Admits requests while there is room, and shares a full budget among the clients. Only listings have a queue, since
/// they have few slots. Any other request is refused immediately, or its door tries again for a short while. A refused
/// request was not carried out.
/// </summary>
public sealed class Admission : IDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(2);

    private readonly LimitOptions _limits;
    private readonly TimeProvider _clock;
    private readonly PartitionedRateLimiter<IPAddress>? _rates;
    private readonly WorkLimit _changes;
    private readonly Turns<bool> _large;
    private long _bytes;
    private long _served;
    private int _bulks;

    public Admission(LimitOptions limits, TimeProvider clock)
    {
        (_limits, _clock, _changes, _large) = (limits, clock, new(clock), new(1, clock));
        Requests = new(limits);
        Listings = new(clock);
        if (_limits.MaxRequestsPerSecond > 0)
            _rates = PartitionedRateLimiter.Create<IPAddress, IPAddress>(address =>
                RateLimitPartition.GetTokenBucketLimiter(address, _ => Bucket(_limits.MaxRequestsPerSecond)));
    }

    /// <summary>What requests in progress hold.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>The requests of clients so far, admitted or not, without those that only monitor the node.</summary>
    public long Served => Interlocked.Read(ref _served);

    internal RequestSlots Requests { get; }

    internal ListingSlots Listings { get; }

    /// <summary>All of these are zero on an idle node.</summary>
    public void Measure(Meter meter)
    {
        meter.CreateObservableUpDownCounter<long>(
            "orleanskv.budget.size", () => [Of("memory", Bytes), Of("changes", _changes.Admitted)], "By",
            "Bytes that requests in progress hold.");
        meter.CreateObservableUpDownCounter<long>(
            "orleanskv.budget.slots",
            () =>
            [
                Of("requests", Requests.Count), Of("listings", Listings.Running), Of("waiting", Listings.Waiting),
                Of("bulks", _bulks),
            ],
            "{request}", "Requests in progress.");

        static Measurement<long> Of(string budget, long used) =>
            new(used, new KeyValuePair<string, object?>("orleanskv.budget", budget));
    }

    public void CountServed() => Interlocked.Increment(ref _served);

    /// <param name="changeBytes">The length that the body of a change claims to have; null for a read.</param>
    /// <returns>To be disposed when the request ends; null if there is no room.</returns>
    public Reservation? TryEnter(long? changeBytes, ClientId client = default)
    {
        if (!TryRequest(client)) return null;
        if (changeBytes is not { } length) return new(this, client, null);
        // A length over the limit is refused later, with another answer.
        var place = _changes.TryEnter(Math.Min(length, _limits.MaxBatchBytes), client: client);
        if (place is not null) return new(this, client, place);
        EndRequest(client);
        return null;
    }

    public void Dispose() => _rates?.Dispose();

    /// <summary>Takes the slot of a request; <see cref="EndRequest"/> frees it.</summary>
    public bool TryRequest(ClientId client = default) => Requests.TryTake(client);

    public void EndRequest(ClientId client) => Requests.Return(client);

    /// <summary>For a change whose value has arrived; null if there is no room, even after a while.</summary>
    internal ValueTask<WorkLimit.Place?> PlaceAsync(long valueBytes, ClientId client) =>
        _changes.TryEnter(valueBytes, hasArrived: true, client) is { } place
            ? new(place)
            : WaitForPlaceAsync(valueBytes, client);

    /// <summary>
    /// One large transaction at a time may write, and one may read. Side by side, all would take too long for their
    /// locks, and none would commit.
    /// </summary>
    internal Turns<bool>.Turn EnterLarge(bool mayWrite) =>
        _large.Enter([mayWrite], (long)EngineLimits.BatchTime.TotalMilliseconds);

    /// <summary>For bytes that are held already and cannot be refused.</summary>
    public void Take(long bytes) => Interlocked.Add(ref _bytes, bytes);

    public void Return(long bytes) => Interlocked.Add(ref _bytes, -bytes);

    public bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) <= _limits.MaxRequestBytes) return true;
        Interlocked.Add(ref _bytes, -bytes);
        return false;
    }

    /// <param name="run">Carries out a large batch of writes, with so many at a time.</param>
    internal async Task<T> InBulkAsync<T>(Func<int, Task<T>> run)
    {
        try
        {
            return await run(Interlocked.Increment(ref _bulks) is <= EngineLimits.ParallelBulks and var bulks
                ? EngineLimits.BulkWrites / bulks
                : BatchSchedule.Concurrent);
        }
        finally
        {
            Interlocked.Decrement(ref _bulks);
        }
    }

    /// <summary>Whether more than half of the bytes, or for a listing of the listings, is in use.</summary>
    public bool IsScarce(bool isListing) =>
        Bytes > _limits.MaxRequestBytes / 2
        || (isListing && Listings.Running > EngineLimits.ParallelLists / 2);

    /// <summary>How long a client may take to accept the next <see cref="EngineLimits.SentAtATime"/>.</summary>
    public TimeSpan SendTimeout(bool isScarce) => TimeSpan.FromSeconds(isScarce
        ? EngineLimits.ScarceSeconds
        : Math.Clamp(
            EngineLimits.SentAtATime / _limits.MinBytesPerSecond, EngineLimits.MinSendSeconds,
            EngineLimits.MaxSendSeconds));

    /// <summary>Tries with growing pauses, for <see cref="EngineLimits.RoomTimeout"/>.</summary>
    /// <returns>False if there is still no room.</returns>
    public async ValueTask<bool> WaitForRoomAsync(Func<bool> tryTake)
    {
        var since = _clock.GetTimestamp();
        while (!tryTake())
        {
            var waited = _clock.GetElapsedTime(since);
            if (waited >= EngineLimits.RoomTimeout) return false;
            await Task.Delay(FirstPause + (waited / 4), _clock);
        }
        return true;
    }

    /// <inheritdoc cref="WorkLimit.Measured"/>
    internal void Measured(long started, long valueBytes) => _changes.Measured(started, valueBytes);

    public bool IsWithinRate(IPAddress? client)
    {
        using var lease = _rates?.AttemptAcquire(client ?? IPAddress.None);
        return lease?.IsAcquired ?? true;
    }

    private async ValueTask<WorkLimit.Place?> WaitForPlaceAsync(long valueBytes, ClientId client)
    {
        WorkLimit.Place? place = null;
        await WaitForRoomAsync(() => (place = _changes.TryEnter(valueBytes, hasArrived: true, client)) is not null);
        return place;
    }

    private static TokenBucketRateLimiterOptions Bucket(int perSecond) => new()
    {
        TokenLimit = perSecond,
        TokensPerPeriod = perSecond,
        ReplenishmentPeriod = TimeSpan.FromSeconds(1),
        QueueLimit = 0,
    };
}
