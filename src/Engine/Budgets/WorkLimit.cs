namespace OrleansKv.Engine;

/// <summary>
/// Bounds the changes in progress to as many as the node completes in the target time. So under overload it still
/// acknowledges nearly as much as it can, and refuses the rest immediately. The refusals go to the flows that hold
/// more than an equal share.
/// </summary>
/// <remarks>
/// If changes take longer than the target, they wait in queues, and admitting more makes all of them slower, up to the
/// deadline at which none succeeds. So the limit is multiplied by target / time, by a half at least. If they are faster
/// and the limit was reached, it grows by a quarter. Each step uses only changes that started after the last one: the
/// others still show the previous limit. Work is counted in bytes: a change of 1 MiB takes as long as a hundred small
/// ones.
/// </remarks>
public sealed class WorkLimit(TimeProvider clock)
{
    /// <summary>What a change costs besides its bytes: a small one takes as long as 8 KiB more.</summary>
    public const long OfChange = 8 * 1024;

    /// <summary>A fifth of the time after which a change ends without a result, so that bursts are not lost.</summary>
    internal static readonly TimeSpan Target = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Some 60 small changes. One request is always admitted, whatever its size: it shows whether the node is faster
    /// again.
    /// </summary>
    internal const long MinBytes = 512 * 1024;

    /// <summary>Before anything is measured: what a slow disk stores before the deadline.</summary>
    internal const long InitialBytes = 8 * 1024 * 1024;

    /// <summary>How far the changes of one size may exceed the limit, for flows that are below their share.</summary>
    private const double Overdraft = 1.5;

    private const double Growth = 1.25;
    private const double Reduction = 0.5;

    /// <summary>Between two steps: enough changes for an average.</summary>
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    /// <summary>A body that takes longer to arrive gives its place back, and needs one again at its end.</summary>
    private static readonly TimeSpan BodyTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    /// <summary>The places of bodies that have not arrived completely, oldest first.</summary>
    private readonly Queue<Place> _arriving = new();
    private readonly Holdings<Flow> _flows = new();
    private readonly Holdings<RequestSize> _sizes = new();
    private double _limit = InitialBytes;
    private long _admitted;
    private long _steppedAt = clock.GetTimestamp();
    private bool _wasReached;
    private double _weight;
    private double _weightedTime;

    internal long Limit
    {
        get
        {
            lock (_gate) return (long)_limit;
        }
    }

    internal long Admitted
    {
        get
        {
            lock (_gate) return _admitted;
        }
    }

    /// <summary>Takes a place, usually before the body is read.</summary>
    /// <returns>Null if there is no room; otherwise it must be disposed.</returns>
    public Place? TryEnter(long bodyBytes, bool hasArrived = false, ClientId client = default)
    {
        var place = new Place(this, client, OfChange + bodyBytes, clock.GetTimestamp());
        lock (_gate)
        {
            GiveUpSlowBodies();
            if (!TryTake(place)) return null;
            if (bodyBytes > 0 && !hasArrived) _arriving.Enqueue(place);
            return place;
        }
    }

    /// <summary>Reports how long a change took from its submission to its result, whatever that was.</summary>
    /// <param name="started">On the clock's timestamps.</param>
    public void Measured(long started, long valueBytes)
    {
        var now = clock.GetTimestamp();
        lock (_gate)
        {
            if (started < _steppedAt) return;
            var weight = OfChange + valueBytes;
            _weight += weight;
            _weightedTime += weight * clock.GetElapsedTime(started, now).TotalSeconds;
            if (clock.GetElapsedTime(_steppedAt, now) < Step) return;
            var factor = Target.TotalSeconds * _weight / Math.Max(_weightedTime, double.Epsilon);
            if (factor < 1) _limit = Math.Max(MinBytes, _limit * Math.Max(factor, Reduction));
            else if (_wasReached) _limit *= Math.Min(factor, Growth);
            (_steppedAt, _wasReached, _weight, _weightedTime) = (now, false, 0, 0);
        }
    }

    private bool TryTake(Place place)
    {
        if (_admitted >= _limit)
        {
            _wasReached = true;
            if (!IsOwedRoom(place.Flow)) return false;
        }
        Count(place.Flow, place.Bytes);
        place.IsTaken = true;
        return true;
    }

    /// <summary>
    /// Whether a flow may exceed the limit, because others hold its share. They pay that back: they are refused until
    /// the total is below the limit again.
    /// </summary>
    private bool IsOwedRoom(Flow flow) =>
        _flows.Of(flow) < _limit / _flows.Holders && _sizes.Of(flow.Size) < Overdraft * _limit;

    private void Count(Flow flow, long bytes)
    {
        _admitted += bytes;
        _flows.Add(flow, bytes);
        _sizes.Add(flow.Size, bytes);
    }

    private void GiveUp(Place place)
    {
        if (place.IsTaken) Count(place.Flow, -place.Bytes);
        place.IsTaken = false;
    }

    private void GiveUpSlowBodies()
    {
        while (_arriving.TryPeek(out var oldest)
            && (oldest.HasArrived || clock.GetElapsedTime(oldest.Since) > BodyTimeout))
        {
            _arriving.Dequeue();
            if (!oldest.HasArrived) GiveUp(oldest);
        }
    }

    /// <summary>The place of one request; its fields are guarded by the lock.</summary>
    public sealed class Place(WorkLimit limit, ClientId client, long bytes, long since) : IDisposable
    {
        private bool _isDisposed;

        internal long Bytes { get; private set; } = bytes;

        internal Flow Flow => Flow.OfChange(client, Bytes - OfChange);

        internal long Since => since;

        internal bool IsTaken { get; set; }

        internal bool HasArrived { get; private set; }

        /// <summary>Called when the body has arrived: its length is known now.</summary>
        /// <returns>False if there is no room for it, because it was slow or longer than it said.</returns>
        public bool TryStart(long bodyBytes)
        {
            lock (limit._gate)
            {
                if (_isDisposed) return false;
                HasArrived = true;
                var needed = OfChange + bodyBytes;
                if (IsTaken && needed <= Bytes) return true;
                limit.GiveUp(this);
                Bytes = needed;
                return limit.TryTake(this);
            }
        }

        /// <summary>May be called more than once.</summary>
        public void Dispose()
        {
            lock (limit._gate)
            {
                HasArrived = _isDisposed = true;
                limit.GiveUp(this);
            }
        }
    }
}
