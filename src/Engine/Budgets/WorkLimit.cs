namespace OrleansKv.Engine;

/// <summary>
/// An adaptive concurrency limit for writes: admits as many as the node completes in the target time. Under overload,
/// the node keeps nearly its full throughput and refuses the rest immediately. The refusals go to the clients
/// (<see cref="Flow"/>) that use more than an equal share.
/// </summary>
/// <remarks>
/// If changes take longer than the target, they are queuing, and admitting more only slows them all until they time
/// out. So the limit is multiplied by target / latency, but at most halved. If changes are faster and the limit was
/// reached, it grows by up to 25%. Each adjustment measures only changes that started after the previous one, since
/// older changes reflect the old limit. Work is counted in bytes: a change of 1 MiB takes as long as 100 small ones.
/// </remarks>
internal sealed class WorkLimit(TimeProvider clock)
{
    /// <summary>
    /// The fixed cost of a change, in bytes, added to its size. Its overhead takes as long as writing 8 KiB.
    /// </summary>
    public const long OfChange = 8 * 1024;

    /// <summary>
    /// The target latency of a change. It is a fifth of the timeout, so that a burst does not make changes time out.
    /// </summary>
    internal static readonly TimeSpan Target = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The minimum of the adaptive write limit, in bytes: about 60 small changes. One request is always admitted,
    /// whatever its size, to show whether the node is faster again.
    /// </summary>
    internal const long MinBytes = 512 * 1024;

    /// <summary>The initial write limit, in bytes: as much as a slow disk can store before changes time out.</summary>
    internal const long InitialBytes = 8 * 1024 * 1024;

    /// <summary>
    /// How far clients below their fair share may exceed the write limit, as a fraction of it. Each request size class
    /// has its own allowance. Changes admitted in the usual way do not count toward it, because a single large change
    /// can exceed a low limit by more than the allowance.
    /// </summary>
    private const double Overdraft = 0.5;

    private const double Growth = 1.25;
    private const double Reduction = 0.5;

    /// <summary>
    /// The minimum time between two adjustments of the limit, long enough for a meaningful average latency.
    /// </summary>
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long capacity stays reserved for a body that is still arriving. A slower request must be admitted again once
    /// its body is complete.
    /// </summary>
    private static readonly TimeSpan BodyTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    /// <summary>The reservations of requests whose bodies have not arrived completely, oldest first.</summary>
    private readonly Queue<Place> _arriving = new();
    private readonly Holdings<Flow> _flows = new();
    private readonly Holdings<RequestSize> _overdrafts = new();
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

    /// <summary>Reserves capacity for a change, usually before its body is read.</summary>
    /// <returns>The reservation, which must be disposed; null if the limit is reached.</returns>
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

    /// <summary>
    /// Records a change's latency from submission to result, whatever the result was, and adjusts the limit.
    /// </summary>
    /// <param name="started">The clock's timestamp at submission.</param>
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
        place.IsOverdraft = _admitted >= _limit;
        if (place.IsOverdraft)
        {
            _wasReached = true;
            if (!IsOwedRoom(place.Flow)) return false;
        }
        Count(place, place.Bytes);
        place.IsTaken = true;
        return true;
    }

    /// <summary>
    /// Whether a flow may exceed the limit because it has less than its fair share. The flows that have more are
    /// refused until the total is below the limit again.
    /// </summary>
    private bool IsOwedRoom(Flow flow) =>
        _flows.Of(flow) < _limit / _flows.Holders && _overdrafts.Of(flow.Size) < Overdraft * _limit;

    private void Count(Place place, long bytes)
    {
        _admitted += bytes;
        _flows.Add(place.Flow, bytes);
        if (place.IsOverdraft) _overdrafts.Add(place.Flow.Size, bytes);
    }

    private void GiveUp(Place place)
    {
        if (place.IsTaken) Count(place, -place.Bytes);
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

    /// <summary>
    /// The write capacity reserved for one request. Its fields are guarded by the lock of the <see cref="WorkLimit"/>.
    /// </summary>
    public sealed class Place(WorkLimit limit, ClientId client, long bytes, long since) : IDisposable
    {
        private bool _isDisposed;

        internal long Bytes { get; private set; } = bytes;

        internal Flow Flow => Flow.OfChange(client, Bytes - OfChange);

        internal long Since => since;

        internal bool IsTaken { get; set; }

        /// <summary>Whether the limit was already reached when this reservation was admitted.</summary>
        internal bool IsOverdraft { get; set; }

        internal bool HasArrived { get; private set; }

        /// <summary>Confirms the reservation once the body has arrived and its actual length is known.</summary>
        /// <returns>False if there is no capacity left for a body that was slow, or longer than declared.</returns>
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

        /// <summary>Releases the capacity. May be called more than once.</summary>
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
