namespace OrleansKv.Replication.Clocks;

/// <summary>
/// Counts the shifts of any peer's clock relative to this machine's monotonic clock. After a shift, the monotonic clock
/// may be the wrong one, which makes all older measurements suspect (rule R171). Thread-safe.
/// </summary>
internal sealed class ClockShifts
{
    private int _count;

    public int Count => Volatile.Read(ref _count);

    public void Add() => Interlocked.Increment(ref _count);
}
