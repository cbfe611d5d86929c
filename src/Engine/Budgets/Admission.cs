using System.Diagnostics.Metrics;
using System.Net;
using System.Threading.RateLimiting;

namespace OrleansKv.Engine;

/// <summary>
/// Admission control: admits requests while the node is within its budgets for requests, memory and writes, and divides
/// an exhausted budget fairly among clients. Only listings are queued, since few may run at a time. Any other request
/// is refused, immediately or after a short wait. A refused request was not carried out.
/// </summary>
internal sealed class Admission : IDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromMinutes(1);

    private readonly LimitOptions _limits;
    private readonly TimeProvider _clock;
    private readonly PartitionedRateLimiter<IPAddress>? _rates;
    private readonly WorkLimit _changes;
    private readonly Turns<bool> _large;
    private readonly ByteBudget _memory;

    /// <summary>The memory that calls hold while they wait for room in <see cref="_memory"/>.</summary>
    private readonly ByteBudget _waiting;

    private long _served;
    private long _refused;
    private long _warnedAt;
    private int _bulks;
    private volatile bool _isStopping;

    public Admission(LimitOptions limits, TimeProvider clock)
    {
        (_limits, _clock, _changes, _large) = (limits, clock, new(clock), new(1, clock));
        _memory = new(limits.MaxRequestBytes);
        _waiting = new(limits.MaxRequestBytes / 2);
        Requests = new(limits);
        Listings = new(clock);
        if (_limits.MaxRequestsPerSecond > 0)
            _rates = PartitionedRateLimiter.Create<IPAddress, IPAddress>(address =>
                RateLimitPartition.GetTokenBucketLimiter(address, _ => Bucket(_limits.MaxRequestsPerSecond)));
    }

    /// <summary>The memory, in bytes, that requests in progress have reserved.</summary>
    public long Bytes => _memory.Used;

    /// <summary>
    /// The memory that connections hold outside of admitted requests: long HTTP headers, responses that are exempt from
    /// admission, and unsent watch events. Its limit grows with the heap, so that only a flood can reach it.
    /// </summary>
    public ByteBudget Connections { get; } = new(MemoryLimit.HeapBytes / 16);

    /// <summary>The memory of the working copies that edits make of keys. Its limit grows with the heap too.</summary>
    public ByteBudget Drafts { get; } = new(MemoryLimit.HeapBytes / 12);

    /// <summary>Client requests so far, admitted or not, excluding those that only monitor the node.</summary>
    public long Served => Interlocked.Read(ref _served);

    /// <summary>The number of requests so far that were rejected because the node was overloaded.</summary>
    public long Refused => Interlocked.Read(ref _refused);

    /// <summary>Called with <see cref="Refused"/> once a minute while requests are refused.</summary>
    public Action<long>? Warn { get; set; }

    /// <summary>
    /// Whether the node is about to close its connections. Multi-step requests then start no further step, so that they
    /// can still report what they have done.
    /// </summary>
    public bool IsStopping { get => _isStopping; set => _isStopping = value; }

    internal RequestPermits Requests { get; }

    internal ListingPermits Listings { get; }

    /// <summary>
    /// Registers the metrics that show how much of each budget is in use, and how many requests were refused.
    /// </summary>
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
        meter.CreateObservableCounter(
            "orleanskv.overload.refusals", () => Refused, "{request}", "Requests that were refused for overload.");

        static Measurement<long> Of(string budget, long used) =>
            new(used, new KeyValuePair<string, object?>("orleanskv.budget", budget));
    }

    public void CountServed() => Interlocked.Increment(ref _served);

    /// <summary>Counts a request that was rejected for overload, for the metrics and the warning.</summary>
    public void CountRefused()
    {
        var refused = Interlocked.Increment(ref _refused);
        var warnedAt = Volatile.Read(ref _warnedAt);
        if (refused > 1 && _clock.GetElapsedTime(warnedAt) < WarningPeriod) return;
        if (Interlocked.CompareExchange(ref _warnedAt, _clock.GetTimestamp(), warnedAt) == warnedAt)
            Warn?.Invoke(refused);
    }

    /// <summary>Admits a request if the node has capacity for it. The requests of all front ends enter here.</summary>
    /// <returns>The reservation, to be disposed when the request ends; null if the node is at capacity.</returns>
    public Reservation? TryEnter(Demand demand, ClientId client = default)
    {
        var reservation = demand.IsEmbedded
            ? new(this, client, null, isCounted: false)
            : TryCount(demand, client) ?? TryCountAsUrgent(demand);
        reservation?.IsUrgent = demand.IsUrgent;
        if (demand is not { HasArrived: true, WriteBytes: { } bytes } || reservation?.TryTake(bytes) is not false)
            return reservation;
        reservation.Dispose();
        return null;
    }

    public void Dispose() => _rates?.Dispose();

    /// <summary>
    /// Reserves write capacity for a change whose value has arrived. Waits briefly, and returns null if there is still
    /// none.
    /// </summary>
    internal ValueTask<WorkLimit.Place?> PlaceAsync(long valueBytes, ClientId client) =>
        _changes.TryEnter(valueBytes, hasArrived: true, client) is { } place
            ? new(place)
            : WaitForPlaceAsync(valueBytes, client);

    /// <summary>
    /// Queues a large transaction: one that writes and one that only reads may run at a time. If more ran concurrently,
    /// all would hold their locks too long, and none would commit.
    /// </summary>
    internal Turns<bool>.Turn EnterLarge(bool mayWrite) =>
        _large.Enter([mayWrite], (long)EngineLimits.BatchTime.TotalMilliseconds);

    /// <inheritdoc cref="ByteBudget.Take"/>
    public void Take(long bytes) => _memory.Take(bytes);

    public void Return(long bytes) => _memory.Return(bytes);

    public bool TryTake(long bytes) => _memory.TryTake(bytes);

    /// <summary>Runs a large batch of writes. Its concurrency shrinks as more such batches are running.</summary>
    /// <param name="run">Runs the batch. Its argument is the allowed concurrency.</param>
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

    /// <summary>
    /// Whether more than half of the memory budget is in use or, for a listing, more than half of the allowed listings
    /// are running.
    /// </summary>
    public bool IsScarce(bool isListing) =>
        _memory.IsScarce || (isListing && Listings.Running > EngineLimits.ParallelLists * MemoryLimit.Share / 2);

    /// <summary>
    /// How long a client may take to receive the next <see cref="EngineLimits.SentAtATime"/> bytes of a response.
    /// </summary>
    public TimeSpan SendTimeout(bool isScarce) => TimeSpan.FromSeconds(isScarce
        ? EngineLimits.ScarceSeconds
        : Math.Clamp(
            EngineLimits.SentAtATime / _limits.MinBytesPerSecond, EngineLimits.MinSendSeconds,
            EngineLimits.MaxSendSeconds));

    /// <summary>Retries a reservation with growing pauses, for up to <see cref="EngineLimits.RoomTimeout"/>.</summary>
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

    /// <inheritdoc cref="WaitForRoomAsync(Func{bool})"/>
    /// <param name="heldBytes">
    /// The uncharged memory that the caller holds meanwhile. If waiting calls hold too much, this one does not wait.
    /// </param>
    public async ValueTask<bool> WaitForRoomAsync(Func<bool> tryTake, long heldBytes)
    {
        if (!_waiting.TryTake(heldBytes)) return false;
        var hasRoom = await WaitForRoomAsync(tryTake);
        _waiting.Return(heldBytes);
        return hasRoom;
    }

    /// <inheritdoc cref="WorkLimit.Measured"/>
    internal void Measured(long started, long valueBytes) => _changes.Measured(started, valueBytes);

    public bool IsWithinRate(IPAddress? client)
    {
        using var lease = _rates?.AttemptAcquire(client ?? IPAddress.None);
        return lease?.IsAcquired ?? true;
    }

    /// <summary>Counts a request toward the request limit, and a write also toward the write limit.</summary>
    private Reservation? TryCount(Demand demand, ClientId client)
    {
        if (demand.IsRead) client = client with { IsReading = true };
        if (!Requests.TryTake(client)) return null;
        if (demand.WriteBytes is not { } length) return new(this, client, null);

        // A body over the size limit is rejected later, as too large rather than for overload.
        var place = _changes.TryEnter(Math.Min(length, _limits.MaxBatchBytes), demand.HasArrived, client);
        if (place is not null) return new(this, client, place);
        Requests.Return(client);
        return null;
    }

    /// <summary>Counts an urgent request toward their reserve, unless that is exhausted or the body is large.</summary>
    private Reservation? TryCountAsUrgent(Demand demand) =>
        demand is { IsUrgent: true, WriteBytes: null or <= EngineLimits.SentAtATime } && Requests.TryTakeUrgent()
            ? new(this, RequestPermits.Urgent, null)
            : null;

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
