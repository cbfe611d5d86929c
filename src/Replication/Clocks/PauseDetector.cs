namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Notices that this process did not run for a while: it was stopped by a signal, or its container was paused. The
/// changes that waited in its sockets may be as old, and their senders may have retried them elsewhere (rule R17).
/// </summary>
public sealed class PauseDetector(TimeProvider time)
{
    /// <summary>After a longer pause, changes are refused. It is longer than a busy machine delays a tick.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);

    /// <summary>Two ticks that are further apart had a pause between them.</summary>
    private static readonly TimeSpan Usual = TimeSpan.FromSeconds(1.2);

    /// <summary>The time after a pause by which the sockets have been read.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(2);

    private long _ticked;
    private long _resumed;
    private volatile Pause? _last;

    /// <summary>Whether it has just resumed.</summary>
    public bool HasResumed => IsLate || (Volatile.Read(ref _resumed) is not 0 and var at
        && time.GetElapsedTime(at) < Aftermath);

    /// <summary>How long a request that is read now may have waited for this process (rule R60).</summary>
    public TimeSpan Stall
    {
        get
        {
            var open = Volatile.Read(ref _ticked) is not 0 and var at ? time.GetElapsedTime(at) : default;
            if (open <= Usual) open = default;
            return _last is var (length, end) && time.GetElapsedTime(end) - open < Aftermath ? length + open : open;
        }
    }

    private bool IsLate => Volatile.Read(ref _ticked) is not 0 and var at && time.GetElapsedTime(at) > Longest;

    /// <summary>Called once a second.</summary>
    internal void Tick()
    {
        var now = time.GetTimestamp();
        if (IsLate) Volatile.Write(ref _resumed, now);
        if (_ticked != 0 && time.GetElapsedTime(_ticked, now) is var gap && gap > Usual) _last = new(gap, now);
        Volatile.Write(ref _ticked, now);
    }

    private sealed record Pause(TimeSpan Length, long End);
}
