namespace OrleansKv.Client.Retrying;

/// <summary>
/// A call that waits for room in a <see cref="SendWindow"/>. Its result is its places; 0 if it got none.
/// </summary>
/// <param name="since">When the wait began. All times are on the clock of the window.</param>
/// <param name="deadline">When the call must have ended.</param>
/// <param name="reserve">The least time before the deadline at which the call is still sent.</param>
internal sealed class WaitingCall(long bytes, TimeSpan since, TimeSpan deadline, TimeSpan reserve)
    : TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public long Bytes => bytes;

    public TimeSpan Since => since;

    public TimeSpan Deadline => deadline;

    /// <summary>
    /// When the call fails. That is well after its last chance to be sent: thousands of calls may fail together, and
    /// their exceptions would delay the answers to the last calls in flight.
    /// </summary>
    public TimeSpan Expiry { get; } = deadline - (reserve / 4);

    /// <summary>Whether this is the retry of a change whose answer was lost.</summary>
    public bool IsInDoubt { get; init; }

    /// <summary>The position in the order of arrival.</summary>
    public long Number { get; set; }

    public LinkedListNode<WaitingCall> Node => field ??= new(this);

    /// <summary>
    /// Whether an attempt that starts now is likely to be answered before the deadline. One that is cut off would turn
    /// "not applied" into "unknown". The margin for a slow answer is another round trip, but at most the reserve.
    /// </summary>
    public bool HasTime(TimeSpan now, TimeSpan roundTrip)
    {
        var left = deadline - now;
        return left >= reserve && left >= roundTrip + (roundTrip < reserve ? roundTrip : reserve);
    }
}

/// <summary>The queue of a <see cref="SendWindow"/>, which decides which call is next. Not thread-safe.</summary>
/// <remarks>
/// Retries after a lost answer come first, because only they can resolve an unknown outcome. Other calls leave in the
/// order of their deadlines until the queue <i>stands</i>, and then the newest is next. In a standing queue, every call
/// would otherwise be sent just before its caller gives up, and new calls would be slow long after a burst.
/// </remarks>
internal sealed class WaitingCalls
{
    /// <summary>The wait from which the queue stands, unless a third of the call's time is less.</summary>
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(3);

    /// <summary>How long a call counts as new.</summary>
    private static readonly TimeSpan Fresh = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// For how long the queue stands after a caller has given up, which may be long before its deadline.
    /// </summary>
    private static readonly TimeSpan AfterGivingUp = TimeSpan.FromSeconds(1);

    /// <summary>All calls, including those that are too late to be sent and only wait for their expiry.</summary>
    private readonly SortedSet<WaitingCall> _byExpiry = new(Comparer<WaitingCall>.Create(
        (one, other) => (one.Expiry.Ticks, one.Number).CompareTo((other.Expiry.Ticks, other.Number))));

    private readonly LinkedList<WaitingCall> _inDoubt = new();
    private readonly LinkedList<WaitingCall> _byArrival = new();
    private long _arrivals;
    private TimeSpan _standsUntil;

    public bool IsEmpty => _byExpiry.Count == 0;

    public void Add(WaitingCall call)
    {
        call.Number = ++_arrivals;
        _byExpiry.Add(call);
        (call.IsInDoubt ? _inDoubt : _byArrival).AddLast(call.Node);
    }

    /// <summary>
    /// Removes the call that is sent next; null if none has enough time left. The others stay in the queue, because
    /// the target may become faster.
    /// </summary>
    /// <param name="roundTrip">How long an attempt takes at present.</param>
    public WaitingCall? Take(TimeSpan now, TimeSpan roundTrip)
    {
        if ((_inDoubt.First?.Value ?? Next(now, roundTrip)) is not { } call) return null;
        _byExpiry.Remove(call);
        call.Node.List!.Remove(call.Node);
        return call;
    }

    /// <summary>Ends the wait of a call without sending it, unless it has already left the queue.</summary>
    public void GiveUp(WaitingCall call, TimeSpan now)
    {
        if (!_byExpiry.Remove(call)) return;
        call.Node.List?.Remove(call.Node);
        _standsUntil = now + AfterGivingUp;
        call.SetResult(0);
    }

    public void Expire(TimeSpan now)
    {
        while (_byExpiry.Min is { } first && first.Expiry <= now) GiveUp(first, now);
    }

    private WaitingCall? Next(TimeSpan now, TimeSpan roundTrip)
    {
        // A call that has reached its reserve is never sent, and must not hide the calls that arrived before it.
        while (_byArrival.Last?.Value.HasTime(now, TimeSpan.Zero) == false) _byArrival.RemoveLast();
        if (_byArrival.Last is not { Value: var newest }) return null;
        var (first, last) = (_byExpiry.Min!, _byExpiry.Max!);
        if (first.HasTime(now, roundTrip) && !Stands(now, first, newest)) return first;
        if (newest.HasTime(now, roundTrip)) return newest;
        return last.HasTime(now, roundTrip) ? last : null;
    }

    private bool Stands(TimeSpan now, WaitingCall first, WaitingCall newest)
    {
        var waited = now - first.Since;
        var isLong = waited >= LongWait || 3 * waited >= first.Deadline - first.Since;

        // A single burst has no new calls to favor, so it stays in order.
        return now < _standsUntil || (isLong && now - newest.Since < Fresh);
    }
}
