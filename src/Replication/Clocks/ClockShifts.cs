namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Counts how often the clock of any peer has moved against this machine's monotonic clock. Each time, the monotonic
/// clock may be the one that is wrong, and with it all older measurements (rule R171). Thread-safe.
/// </summary>
internal sealed class ClockShifts
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public void Add() => Interlocked.Increment(ref _count);
}
