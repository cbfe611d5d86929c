namespace OrleansKv.TestKit;

/// <summary>A monotonic clock that only the test moves; timers run in real time.</summary>
public sealed class SteppedTime : TimeProvider
{
    private long _milliseconds;

    public override long TimestampFrequency => 1000;

    public override long GetTimestamp() => _milliseconds;

    public void GoTo(long milliseconds) => _milliseconds = milliseconds;

    public void Pass(TimeSpan time) => _milliseconds += (long)time.TotalMilliseconds;
}
