namespace OrleansKv.TestKit.Histories;

/// <summary>
/// How far the store's time may be from the time of a history (docs/internals/protocol/expiry.md). Each bound applies
/// twice: when an expiry is set, and when it is acted on. All times of a history are microseconds.
/// </summary>
/// <param name="Early">The most by which a time to live is shortened: the error of a clock that is right.</param>
/// <param name="Late">The most by which it is extended: that error and the round trip of a ping.</param>
public readonly record struct ClockBounds(long Early, long Late)
{
    public const long Millisecond = 1000;
    public const long Second = 1000 * Millisecond;

    /// <summary>Longer than any history, and small enough to be added without an overflow.</summary>
    public const long Unbounded = 1L << 60;

    /// <summary>With most clocks wrong, a value that has an expiry may vanish at any time, or stay.</summary>
    public static readonly ClockBounds None = new(Unbounded, Unbounded);
}
