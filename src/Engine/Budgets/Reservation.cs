namespace OrleansKv.Engine;

/// <summary>
/// The resources that one admitted request holds until it ends: its count toward the request limit, write capacity, and
/// memory.
/// </summary>
/// <remarks>
/// Work may outlive a request whose client has disconnected. It can reserve nothing after disposal, because nothing
/// would release it.
/// </remarks>
/// <param name="place">The reserved write capacity; null for a read.</param>
/// <param name="isCounted">Whether the request counts toward the request limit.</param>
internal sealed class Reservation(Admission admission, ClientId client, WorkLimit.Place? place, bool isCounted = true)
    : IDisposable
{
    /// <summary>
    /// How many times each byte is charged, since it is in memory twice: as request body and value, or as value and
    /// response.
    /// </summary>
    public const int Copies = 2;

    private readonly Lock _gate = new();
    private long _taken;
    private bool _hasEnded;
    private bool _hasRequestPermit = isCounted;
    private bool _hasListingPermit;

    /// <summary>Whether the request was allowed to list keys; null until its first listing.</summary>
    private Task<bool>? _listing;

    public WorkLimit.Place? Place => place;

    /// <summary>
    /// Whether the request keeps a lock or a silo alive. It then gets more memory from an exhausted budget, enough for
    /// the membership table of a large cluster.
    /// </summary>
    public bool IsUrgent { get; internal set; }

    /// <summary>
    /// Whether a budget that this request draws on is more than half used, so that others may soon be refused.
    /// </summary>
    public bool IsScarce => admission.IsScarce(_hasListingPermit);

    /// <summary>Releases everything that the request holds. May be called more than once.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            if (_hasEnded) return;
            _hasEnded = true;
        }
        place?.Dispose();
        admission.Return(_taken);
        if (_hasListingPermit) admission.Listings.Leave();
        if (_hasRequestPermit) admission.Requests.Return(client);
    }

    /// <summary>
    /// Stops counting a request that now waits for an event, so that it does not shut out other requests. It can still
    /// reserve memory for its response.
    /// </summary>
    public void Suspend()
    {
        lock (_gate)
        {
            if (_hasEnded || !_hasRequestPermit) return;
            _hasRequestPermit = false;
        }
        place?.Dispose();
        admission.Requests.Return(client);
    }

    /// <summary>Reserves memory even beyond the limit, for a response that can no longer be refused.</summary>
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
            // Large requests must not shut out small ones, whose memory is bounded by the number of permits.
            var small = IsUrgent ? Copies * EngineLimits.SentAtATime : EngineLimits.SmallValue;
            if (_taken + needed <= small) admission.Take(needed);
            else if (!admission.TryTake(needed)) return false;
            _taken += needed;
            return true;
        }
    }

    /// <summary>Waits until the request may list keys. It then counts as one listing until it ends.</summary>
    /// <param name="keys">The size of the page.</param>
    internal Task<bool> TryListAsync(int keys, CancellationToken cancellation)
    {
        lock (_gate) return _hasEnded ? Task.FromResult(false) : _listing ??= WaitInLineAsync(keys, cancellation);
    }

    /// <summary>
    /// Waits in the listing queue. Meanwhile the request does not count toward the request limit, or a burst of
    /// listings would shut out all gets.
    /// </summary>
    /// <remarks>Called with the lock held.</remarks>
    private async Task<bool> WaitInLineAsync(int keys, CancellationToken cancellation)
    {
        var hadPermit = _hasRequestPermit;
        _hasRequestPermit = false;
        if (hadPermit) admission.Requests.Return(client);
        if (!await admission.Listings.EnterAsync(Flow.OfListing(client, keys), cancellation)) return false;
        lock (_gate)
        {
            if (_hasEnded)
            {
                admission.Listings.Leave();
                return false;
            }
            if (hadPermit) admission.Requests.Take(client);
            _hasRequestPermit = hadPermit;
            _hasListingPermit = true;
            return true;
        }
    }
}
