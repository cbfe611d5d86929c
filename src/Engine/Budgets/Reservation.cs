namespace OrleansKv.Engine;

/// <summary>The slot of a request, its share of the work in progress, and the bytes it holds.</summary>
/// <remarks>
/// Work may outlive a request whose client has hung up. It gets nothing more, because nothing would return it.
/// </remarks>
/// <param name="place">Null for a read.</param>
public sealed class Reservation(Admission admission, ClientId client, WorkLimit.Place? place) : IDisposable
{
    /// <summary>A body and the value made of it, or a value and the answer made of it.</summary>
    public const int Copies = 2;

    private readonly Lock _gate = new();
    private long _taken;
    private bool _hasEnded;
    private bool _hasRequestSlot = true;
    private bool _hasListingSlot;

    /// <summary>The request's wait for the slot of a listing; null until it lists.</summary>
    private Task<bool>? _listing;

    public WorkLimit.Place? Place => place;

    /// <summary>Whether others may soon be refused because of what the request holds.</summary>
    public bool IsScarce => admission.IsScarce(_hasListingSlot);

    /// <summary>May be called more than once.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_hasEnded) return;
            _hasEnded = true;
        }
        place?.Dispose();
        admission.Return(_taken);
        if (_hasListingSlot) admission.Listings.Leave();
        if (_hasRequestSlot) admission.EndRequest(client);
    }

    /// <summary>Reserves bytes that cannot be refused.</summary>
    public void Take(long bytes)
    {
        lock (_gate)
        {
            if (_hasEnded) return;
            admission.Take(Copies * bytes);
            _taken += Copies * bytes;
        }
    }

    public bool TryTake(long bytes)
    {
        var needed = Copies * bytes;
        lock (_gate)
        {
            if (_hasEnded) return false;
            // Large requests must not shut out small ones, whose memory is bounded by the number of slots.
            if (_taken + needed <= EngineLimits.SmallValue) admission.Take(needed);
            else if (!admission.TryTake(needed)) return false;
            _taken += needed;
            return true;
        }
    }

    /// <summary>Waits for the slot of a listing. A request that lists counts as one listing until it ends.</summary>
    /// <param name="keys">The size of the page.</param>
    internal Task<bool> TryListAsync(int keys, CancellationToken cancellation)
    {
        lock (_gate) return _hasEnded ? Task.FromResult(false) : _listing ??= WaitInLineAsync(keys, cancellation);
    }

    /// <summary>Gives up the request's slot while it waits, or a burst of listings would shut out all gets.</summary>
    /// <remarks>Called with the lock held.</remarks>
    private async Task<bool> WaitInLineAsync(int keys, CancellationToken cancellation)
    {
        _hasRequestSlot = false;
        admission.EndRequest(client);
        if (!await admission.Listings.EnterAsync(Flow.OfListing(client, keys), cancellation)) return false;
        lock (_gate)
        {
            if (_hasEnded)
            {
                admission.Listings.Leave();
                return false;
            }
            admission.Requests.Take(client);
            _hasRequestSlot = true;
            _hasListingSlot = true;
            return true;
        }
    }
}
