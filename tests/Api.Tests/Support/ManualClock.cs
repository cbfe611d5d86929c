namespace OrleansKv.Api.Tests.Support;

public sealed class ManualClock : TimeProvider
{
    private DateTimeOffset _now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private long _skipped;

    public override DateTimeOffset GetUtcNow() => _now;

    public override long GetTimestamp() => base.GetTimestamp() + Volatile.Read(ref _skipped);

    /// <summary>Moves only the monotonic clock, which otherwise runs by itself.</summary>
    public void Skip(int seconds) => Interlocked.Add(ref _skipped, seconds * TimestampFrequency);

    public void Advance(TimeSpan by) => _now += by;
}
