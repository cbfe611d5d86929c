namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Detects that this process was paused, by a signal or with its container. Changes that waited in its sockets may be
/// as old as the pause, and their senders may have retried them elsewhere (rule R17).
/// </summary>
internal sealed class PauseDetector(TimeProvider time)
{
    /// <summary>
    /// The longest pause of the process after which changes are still accepted. It exceeds any delay of a tick on a
    /// merely busy machine.
    /// </summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);

    /// <summary>The longest normal gap between two ticks. A longer one counts as a pause.</summary>
    private static readonly TimeSpan Usual = TimeSpan.FromSeconds(1.2);

    /// <summary>How long the process needs after a pause to read the requests that waited in its sockets.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(2);

    private long _ticked;
    private long _resumed;
    private volatile Pause? _last;

    /// <summary>Whether the process has just resumed from a long pause.</summary>
    public bool HasResumed => IsLate || (Volatile.Read(ref _resumed) is not 0 and var at
        && time.GetElapsedTime(at) < Aftermath);

    /// <summary>How long a request that is read now may have waited while the process was paused (rule R60).</summary>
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

    /// <summary>
    /// Records that the process is running, and detects a pause since the last call. Called once a second.
    /// </summary>
    internal void Tick()
    {
        var now = time.GetTimestamp();
        if (IsLate) Volatile.Write(ref _resumed, now);
        if (_ticked != 0 && time.GetElapsedTime(_ticked, now) is var gap && gap > Usual) _last = new(gap, now);
        Volatile.Write(ref _ticked, now);
    }

    private sealed record Pause(TimeSpan Length, long End);
}
