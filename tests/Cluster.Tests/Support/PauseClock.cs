namespace OrleansKv.Cluster.Tests.Support;

/// <summary>
/// The monotonic clock of a node that was paused. After a pause it stands still, so that the node has only just resumed
/// for as long as a test needs. Timers run in real time.
/// </summary>
internal sealed class PauseClock : TimeProvider
{
    private long _offset;

    /// <summary>0 while it runs.</summary>
    private long _stoppedAt;

    public override long GetTimestamp() => Volatile.Read(ref _stoppedAt) is not 0 and var stopped
        ? stopped
        : base.GetTimestamp() + Volatile.Read(ref _offset);

    /// <summary>Passes this time at one stroke, and stops.</summary>
    public void Pause(TimeSpan time) =>
        Volatile.Write(ref _stoppedAt, GetTimestamp() + (long)(time.TotalSeconds * TimestampFrequency));

    /// <summary>Runs on from where it stopped.</summary>
    public void Resume()
    {
        Volatile.Write(ref _offset, GetTimestamp() - base.GetTimestamp());
        Volatile.Write(ref _stoppedAt, 0);
    }
}
