namespace OrleansKv.Client.Retrying;

/// <summary>
/// Bounds the attempts that a client has in flight at one target, like the congestion window of TCP. Further calls wait
/// in <see cref="WaitingCalls"/>, where they need no socket and no timer, and are known not to have been applied.
/// </summary>
/// <remarks>
/// An attempt takes one place, and more for large values. The window grows while calls wait and answers are timely, and
/// shrinks with each attempt that is late or refused for overload.
/// </remarks>
/// <param name="maxPlaces">The largest size of the window.</param>
/// <param name="isFixed">Whether the window always has that size, for calls that cannot be put off.</param>
internal sealed class SendWindow(int maxPlaces, bool isFixed, TimeProvider time)
{
    /// <summary>The first size of the window. Over HTTP, that many connections may be opened together.</summary>
    public const int InitialPlaces = 128;

    /// <summary>
    /// The smallest size of the window. A node admits about twice as many changes, however slow it is.
    /// </summary>
    public const int MinPlaces = 32;

    /// <summary>
    /// How many attempts are in flight whatever their size and the recent round trips. One call cannot block all
    /// others then, and a target that was slow for a moment can show that it has recovered.
    /// </summary>
    public const int MinAttempts = 4;

    /// <summary>
    /// The size beyond which the window needs quick answers. Otherwise more places only lengthen the nodes' queues, in
    /// which a new call cannot go first.
    /// </summary>
    private const int AmplePlaces = 1024;

    private const int BytesPerPlace = 32 * 1024;

    /// <summary>
    /// How many timely answers add one place while the target is congested. Under lasting overload, about one
    /// attempt in so many is refused.
    /// </summary>
    private const int AnswersPerPlace = 64;

    /// <summary>How many timely answers make up for an attempt that was quick, but not quick enough.</summary>
    private const int ImpatienceWeight = 8;

    /// <summary>
    /// How long the places of a refused attempt stay unused, so that even the smallest window causes few refusals.
    /// </summary>
    public static readonly TimeSpan Rest = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The round trip from which a failed attempt is a sign of congestion. Nodes aim to stay below it.
    /// </summary>
    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(500);

    /// <summary>How long after a sign of congestion the window may again double with each round trip.</summary>
    private static readonly TimeSpan Caution = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(25);

    private readonly long _start = time.GetTimestamp();

    /// <summary>The lock for all fields.</summary>
    private readonly Lock _gate = new();
    private readonly WaitingCalls _waiting = new();
    private readonly RoundTrips _roundTrips = new();
    private readonly Queue<(TimeSpan Until, int Places)> _resting = new();
    private double _size = isFixed ? maxPlaces : InitialPlaces;
    private int _restingPlaces;
    private int _used;
    private TimeSpan _cautiousUntil;

    /// <summary>Until when a late answer keeps the window from doubling, unless the answers are quick again.</summary>
    private TimeSpan _lateUntil;

    /// <summary>The average round trip with few attempts in flight, which no smaller window would shorten.</summary>
    private TimeSpan _unloaded;

    /// <summary>The average size of the recent answers, which is the estimate for the next.</summary>
    private double _answerBytes;

    /// <summary>Runs while calls wait or places rest.</summary>
    private ITimer? _timer;

    /// <summary>Why the latest attempt failed, which explains the wait of other calls; null if it did not.</summary>
    public string? LastFailure { get; private set; }

    /// <summary>Whether the target has lately refused an attempt for overload, or left one unanswered.</summary>
    public bool IsCongested => Now < _cautiousUntil;

    /// <summary>Whether refused attempts take up half of the window, so that the target serves few calls.</summary>
    public bool IsMostlyRefused => 2 * _restingPlaces >= _size;

    private TimeSpan Now => time.GetElapsedTime(_start);

    /// <returns>The places that the attempt must give back; 0 if the window is full.</returns>
    public int TryEnter(long bytes)
    {
        lock (_gate) return _used < _size ? Take(bytes) : 0;
    }

    /// <summary>Waits for room in the window.</summary>
    /// <param name="left">The time until the call's deadline.</param>
    /// <param name="reserve">The least time before the deadline at which the call is still sent.</param>
    /// <returns>The places that the attempt must give back; 0 if its time has run out, or it was canceled.</returns>
    public Task<int> WaitAsync(
        long bytes, TimeSpan left, TimeSpan reserve, bool isInDoubt, CancellationToken cancellation)
    {
        var now = Now;
        var deadline = left < TimeSpan.MaxValue - now ? now + left : TimeSpan.MaxValue;
        var call = new WaitingCall(bytes, now, deadline, reserve) { IsInDoubt = isInDoubt };
        lock (_gate)
        {
            if (_used < _size) return Task.FromResult(Take(bytes));
            _waiting.Add(call);
            StartTimer();
        }
        return cancellation.CanBeCanceled ? UntilCanceledAsync(call, cancellation) : call.Task;
    }

    /// <summary>Gives back places that were not used for an attempt.</summary>
    public void Return(int places)
    {
        lock (_gate) Free(places);
    }

    /// <summary>Gives back the places of an attempt, and adapts the window to its result.</summary>
    /// <param name="attempt">Null if the attempt was canceled, or threw.</param>
    /// <param name="deadline">The time by which the attempt is judged: it is late after a third of it.</param>
    /// <param name="isPassedOver">Whether the attempt has failed, and another target is healthier.</param>
    public void Leave<TReply>(
        int places, Attempt<TReply>? attempt, TimeSpan took, TimeSpan deadline, bool isPassedOver = false)
    {
        lock (_gate)
        {
            LastFailure = attempt?.Failure;
            if (attempt?.Cause == FailureCause.Overloaded)
            {
                _cautiousUntil = Now + Caution;
                _restingPlaces += places;
                _resting.Enqueue((Now + Rest, places));
                StartTimer();
                return;
            }

            // The waiting calls need their turn to move on, even if their time would not suffice at this target.
            if (!isPassedOver) _roundTrips.Add(took);
            if (attempt is Attempt<TReply>.Answered)
            {
                _answerBytes += (attempt.Bytes - _answerBytes) / 16;
                if (_used <= MinPlaces || took < _unloaded) _unloaded += (took - _unloaded) / 16;
            }
            var isUnanswered = attempt is null or Attempt<TReply>.Lost or Attempt<TReply>.Refused;
            if (isUnanswered || IsLate(took, deadline))
            {
                // A few impatient callers must not keep the window of a healthy client small.
                if (took > Slow && isUnanswered) _cautiousUntil = Now + Caution;
                if (took > Slow) _lateUntil = Now + Caution;
                Shrink(took > Slow ? places : ImpatienceWeight * places);
            }
            else if (_size >= AmplePlaces && took > Slow)
            {
                if (!isFixed) _size = Math.Max(AmplePlaces, _size - places);
            }
            else if (attempt is Attempt<TReply>.Answered && !_waiting.IsEmpty)
            {
                var isCautious = IsCongested || (Now < _lateUntil && IsLate(2 * took, deadline));
                _size = Math.Min(maxPlaces, _size + (isCautious ? (double)places / AnswersPerPlace : places));
            }
            Free(places);
        }
    }

    /// <summary>
    /// Whether an attempt took a third of its call's time. A target that is merely far away may take up to two thirds.
    /// </summary>
    private bool IsLate(TimeSpan took, TimeSpan deadline) =>
        took > deadline / 3 && (took > 1.5 * _unloaded || took > deadline / 1.5);

    private int Take(long bytes)
    {
        var places = (int)Math.Min(1 + (Math.Max(bytes, _answerBytes) / BytesPerPlace), _size / MinAttempts);
        _used += places;
        return places;
    }

    private void Shrink(int places)
    {
        if (!isFixed) _size = Math.Max(MinPlaces, _size - places);
    }

    private void Free(int places)
    {
        _used -= places;
        if (_waiting.IsEmpty) return;
        var roundTrip = _roundTrips.Median;
        while (_used < _size && _waiting.Take(Now, _used < MinAttempts ? TimeSpan.Zero : roundTrip) is { } next)
            next.SetResult(Take(next.Bytes));
    }

    private async Task<int> UntilCanceledAsync(WaitingCall call, CancellationToken cancellation)
    {
        using var canceled = cancellation.UnsafeRegister(GiveUp, call);
        return await call.Task.ConfigureAwait(false);
    }

    private void GiveUp(object? call)
    {
        lock (_gate) _waiting.GiveUp((WaitingCall)call!, Now);
    }

    private void StartTimer()
    {
        if (_timer is not null) return;
        using (ExecutionContext.SuppressFlow())
            _timer = time.CreateTimer(_ => Tick(), null, TickInterval, Timeout.InfiniteTimeSpan);
    }

    private void Tick()
    {
        lock (_gate)
        {
            var now = Now;
            _waiting.Expire(now);
            while (_resting.TryPeek(out var oldest) && oldest.Until <= now)
            {
                _resting.Dequeue();
                _restingPlaces -= oldest.Places;
                Shrink(oldest.Places);
                Free(oldest.Places);
            }
            _timer!.Dispose();
            _timer = null;
            if (!_waiting.IsEmpty || _resting.Count > 0) StartTimer();
        }
    }
}
