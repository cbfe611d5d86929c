namespace OrleansKv.Replication.Clocks;

/// <summary>
/// A peer's clock, measured by pings against this process's monotonic clock. A jump of this node's own wall clock
/// therefore does not affect what it knows about its peers' clocks (rule R46).
/// </summary>
/// <remarks>
/// If a ping is sent at s, and its answer with the time t arrives at r, the peer's clock is between t - r and t - s
/// ahead of the monotonic one. Successive intervals are intersected. If they do not overlap, the peer's clock has
/// jumped, and the newest is used.
/// </remarks>
/// <param name="shifts">Shared by the clocks of all peers.</param>
internal sealed class PeerClock(TimeProvider time, ClockShifts shifts)
{
    /// <summary>
    /// The most milliseconds by which this machine's wall clock and monotonic clock may move apart. More means that one
    /// was set or stood still, as in a machine that slept, so the peer's clock is unknown until the next ping. The same
    /// limit applies between the peer's clock and the monotonic one.
    /// </summary>
    private const long MaxShift = 250;

    private readonly long _started = time.GetTimestamp();
    private volatile Measurement? _last;

    /// <summary>
    /// The tightest bounds on how far the peer's clock is ahead, since its last shift; null before the first pong. They
    /// cross when a clock runs at the wrong rate, which two successive measurements would not show.
    /// </summary>
    private (long Min, long Max)? _steadyLead;

    /// <summary>The last measurement, advanced by the monotonic clock, even if it may no longer be valid.</summary>
    public ClockReading Estimate => _last is { } last ? Advance(last) : ClockReading.Unknown;

    /// <summary>Reads the local clocks when a ping is sent, for <see cref="Measure"/>.</summary>
    public Sent Start() => new(Steady, OwnLead);

    /// <summary>Updates the bounds of the peer's clock from the answer to a ping.</summary>
    /// <param name="unixTime">The peer's time in the pong, in Unix milliseconds.</param>
    public void Measure(Sent ping, long unixTime)
    {
        var (steady, lead) = (Steady, OwnLead);
        if (HasShifted(ping.OwnLead, lead)) return;
        var (minLead, maxLead) = (unixTime - steady, unixTime - ping.Steady);
        if (_last is { } last && !HasShifted(last.OwnLead, lead) && last.MinLead <= maxLead && minLead <= last.MaxLead)
            (minLead, maxLead) = (Math.Max(minLead, last.MinLead), Math.Min(maxLead, last.MaxLead));
        NoteShift(minLead, maxLead);
        _last = new(minLead, maxLead, lead, shifts.Count);
    }

    /// <param name="isAnswering">Whether the peer will soon be measured again.</param>
    public ClockReading Read(bool isAnswering)
    {
        if (_last is not { } last) return ClockReading.Unknown;

        // An absent peer's time is extrapolated with this machine's monotonic clock. Once another peer contradicts that
        // clock, it must not count twice in the median and outvote that peer (rule R171).
        var isDoubtful = isAnswering ? HasShifted(last.OwnLead, OwnLead) : last.Shifts != shifts.Count;
        return isDoubtful ? ClockReading.Unknown : Advance(last);
    }

    /// <summary>
    /// Counts a shift unless the bounds agree with the earlier ones. The first measurement counts as one, since it does
    /// not confirm that the monotonic clock has been right until now.
    /// </summary>
    private void NoteShift(long minLead, long maxLead)
    {
        if (_steadyLead is var (min, max) && minLead - max <= MaxShift && min - maxLead <= MaxShift)
        {
            _steadyLead = (Math.Max(min, minLead), Math.Min(max, maxLead));
            return;
        }
        _steadyLead = (minLead, maxLead);
        shifts.Add();
    }

    private ClockReading Advance(Measurement last)
    {
        var steady = Steady;
        return new(Math.Max(0, steady + last.MinLead), steady + last.MaxLead);
    }

    private long Steady => (long)time.GetElapsedTime(_started).TotalMilliseconds;

    private long OwnLead => time.GetUtcNow().ToUnixTimeMilliseconds() - Steady;

    private static bool HasShifted(long before, long now) => Math.Abs(now - before) > MaxShift;

    /// <param name="Steady">The monotonic clock when the ping was sent.</param>
    /// <param name="OwnLead">How far this node's wall clock was ahead of the monotonic clock.</param>
    public readonly record struct Sent(long Steady, long OwnLead);

    /// <summary>Bounds on how far the peer's clock is ahead of this node's monotonic clock.</summary>
    /// <param name="Shifts">The <see cref="ClockShifts.Count"/> at the time.</param>
    private sealed record Measurement(long MinLead, long MaxLead, long OwnLead, int Shifts);
}
