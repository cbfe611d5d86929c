namespace OrleansKv.Client.Retrying;

/// <summary>
/// Measures time for the age of a retry, by whichever of two clocks has advanced more. The monotonic clock stops while
/// the machine sleeps, and the time of day may be set back. An age that is too low can apply a change twice, whereas
/// one that is too high can only make the outcome unknown.
/// </summary>
internal readonly struct AgeClock(TimeProvider time)
{
    private readonly long _timestamp = time.GetTimestamp();
    private readonly DateTimeOffset _timeOfDay = time.GetUtcNow();

    /// <summary>The time since this clock was created.</summary>
    public TimeSpan Elapsed =>
        TimeSpan.FromTicks(Math.Max(time.GetElapsedTime(_timestamp).Ticks, (time.GetUtcNow() - _timeOfDay).Ticks));
}
