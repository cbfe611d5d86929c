using System.Net;
using System.Threading.RateLimiting;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api.Budgets;

/// <summary>
/// Admits requests while there is room, and otherwise refuses them immediately: a queue in memory would only add to
/// the load. A refused request was not carried out.
/// </summary>
internal sealed class Admission : IDisposable
{
    private readonly ApiOptions _limits;
    private readonly TimeProvider _clock;
    private readonly PartitionedRateLimiter<IPAddress>? _rates;
    private readonly WorkLimit _changes;
    private long _bytes;
    private int _requests;
    private int _lists;

    public Admission(IOptions<ApiOptions> options, TimeProvider clock)
    {
        (_limits, _clock, _changes) = (options.Value, clock, new(clock));
        if (_limits.MaxRequestsPerSecond > 0)
            _rates = PartitionedRateLimiter.Create<IPAddress, IPAddress>(address =>
                RateLimitPartition.GetTokenBucketLimiter(address, _ => Bucket(_limits.MaxRequestsPerSecond)));
    }

    /// <summary>What requests in progress hold.</summary>
    internal long Bytes => Interlocked.Read(ref _bytes);

    /// <param name="changeBytes">The length that the body of a change claims to have; null for a read.</param>
    /// <returns>To be disposed when the request ends; null if there is no room.</returns>
    public Reservation? TryEnter(long? changeBytes)
    {
        if (!TryRequest()) return null;
        if (changeBytes is not { } length) return new(this, null);
        // A length over the limit is refused later, with another answer.
        if (_changes.TryEnter(Math.Min(length, _limits.MaxBatchBytes)) is { } place) return new(this, place);
        Interlocked.Decrement(ref _requests);
        return null;
    }

    public void Dispose() => _rates?.Dispose();

    /// <summary>Takes the slot of a request; <see cref="Leave"/> frees it.</summary>
    internal bool TryRequest()
    {
        if (Interlocked.Increment(ref _requests) <= _limits.MaxRequests) return true;
        Interlocked.Decrement(ref _requests);
        return false;
    }

    /// <summary>A place for a change whose value has arrived already; null if there is no room.</summary>
    internal WorkLimit.Place? TryChange(long valueBytes) => _changes.TryEnter(valueBytes, hasArrived: true);

    /// <summary>For bytes that are held already and cannot be refused.</summary>
    internal void Take(long bytes) => Interlocked.Add(ref _bytes, bytes);

    internal void Return(long bytes) => Interlocked.Add(ref _bytes, -bytes);

    internal bool TryTake(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) <= _limits.MaxRequestBytes) return true;
        Interlocked.Add(ref _bytes, -bytes);
        return false;
    }

    internal bool TryList()
    {
        if (Interlocked.Increment(ref _lists) <= ApiLimits.ParallelLists) return true;
        Interlocked.Decrement(ref _lists);
        return false;
    }

    internal void EndList() => Interlocked.Decrement(ref _lists);

    /// <summary>Whether more than half of the bytes, or for a listing of the listings, is in use.</summary>
    internal bool IsScarce(bool isListing) =>
        Bytes > _limits.MaxRequestBytes / 2
        || (isListing && Volatile.Read(ref _lists) > ApiLimits.ParallelLists / 2);

    /// <summary>Makes a change, and measures how long it takes: the limit of changes depends on it.</summary>
    internal async ValueTask<WriteResult> ChangeAsync(
        IKeyValueStore store, Key key, Change change, CancellationToken cancellation)
    {
        var started = _clock.GetTimestamp();
        try
        {
            return await store.ChangeAsync(key, change, cancellation);
        }
        finally
        {
            _changes.Measured(started, change.Value?.Bytes.Length ?? 0);
        }
    }

    internal void Leave(long bytes)
    {
        Interlocked.Add(ref _bytes, -bytes);
        Interlocked.Decrement(ref _requests);
    }

    internal bool IsWithinRate(IPAddress? client)
    {
        using var lease = _rates?.AttemptAcquire(client ?? IPAddress.None);
        return lease?.IsAcquired ?? true;
    }

    private static TokenBucketRateLimiterOptions Bucket(int perSecond) => new()
    {
        TokenLimit = perSecond,
        TokensPerPeriod = perSecond,
        ReplenishmentPeriod = TimeSpan.FromSeconds(1),
        QueueLimit = 0,
    };
}

/// <summary>The slot of a request, its share of the work in progress, and the bytes it holds.</summary>
/// <param name="place">Null for a read.</param>
internal sealed class Reservation(Admission admission, WorkLimit.Place? place) : IDisposable
{
    /// <summary>A body and the value made of it, or a value and the answer made of it.</summary>
    public const int Copies = 2;

    private long _taken;
    private bool _isListing;

    public Admission Admission => admission;

    public WorkLimit.Place? Place => place;

    /// <summary>Whether others may soon be refused because of what the request holds.</summary>
    public bool IsScarce => admission.IsScarce(_isListing);

    public void Dispose()
    {
        place?.Dispose();
        if (_isListing) admission.EndList();
        admission.Leave(_taken);
    }

    public bool TryList() => _isListing = admission.TryList();

    /// <summary>For bytes that cannot be refused.</summary>
    public void Take(long bytes)
    {
        admission.Take(Copies * bytes);
        Interlocked.Add(ref _taken, Copies * bytes);
    }

    public bool TryTake(long bytes)
    {
        if (!admission.TryTake(Copies * bytes)) return false;
        Interlocked.Add(ref _taken, Copies * bytes);
        return true;
    }
}
