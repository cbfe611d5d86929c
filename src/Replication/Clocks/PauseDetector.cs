namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Notices that this process did not run for a while: it was stopped by a signal, or its container was paused. The
/// changes that waited in its sockets may be as old, and their senders may have repeated them elsewhere (rule R17).
/// </summary>
public sealed class PauseDetector(TimeProvider time)
{
    /// <summary>
    /// The delay that the age of a repeat allows for (rule R60). It is longer than a busy machine delays a tick.
    /// </summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(5);

    /// <summary>After it, the sockets have been read.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(2);

    private long _ticked;
    private long _resumed;

    /// <summary>Whether it has just resumed.</summary>
    public bool HasResumed => IsLate || (Volatile.Read(ref _resumed) is not 0 and var at
        && time.GetElapsedTime(at) < Aftermath);

    private bool IsLate => Volatile.Read(ref _ticked) is not 0 and var at && time.GetElapsedTime(at) > Longest;

    /// <summary>Called once a second.</summary>
    internal void Tick()
    {
        var now = time.GetTimestamp();
        if (IsLate) Volatile.Write(ref _resumed, now);
        Volatile.Write(ref _ticked, now);
    }
}
