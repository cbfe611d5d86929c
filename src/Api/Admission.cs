using System.Net;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Options;

namespace OrleansKv.Api;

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

    /// <returns>A reservation, to be disposed when the request ends, or why the request must be retried.</returns>
    public Parsed<Reservation> Enter(HttpContext context)
    {
        if (_rates is not null && !IsWithinRate(context.Connection.RemoteIpAddress)) return Problems.TooManyRequests();
        if (!TryRequest()) return Problems.Overloaded();
        WorkLimit.Place? place = null;
        var request = context.Request;
        if (request.Method is "PUT" or "POST" or "DELETE")
        {
            // The length is only a claim. One that is over the limit is refused later, with another answer. Of a body
            // whose length is not said, only one byte is known.
            var length = request.ContentLength ?? (HasBody(context) ? 1 : 0);
            place = _changes.TryEnter(Math.Min(length, _limits.MaxBatchBytes));
            if (place is null)
            {
                Interlocked.Decrement(ref _requests);
                return Problems.Overloaded();
            }
        }
        var reservation = new Reservation(this, place);
        context.Features.Set(reservation);
        return reservation;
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
    internal WorkLimit.Place? TryChange(long valueBytes)
    {
        var place = _changes.TryEnter(0);
        return place?.TryStart(valueBytes) == true ? place : null;
    }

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

    internal async ValueTask<WriteResult> MeasureAsync(Change change, Func<ValueTask<WriteResult>> run)
    {
        var started = _clock.GetTimestamp();
        try
        {
            return await run();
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

    private static bool HasBody(HttpContext context) =>
        context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true };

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
