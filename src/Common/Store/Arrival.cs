namespace OrleansKv;

/// <summary>
/// When a request reached this node. Its front end takes this stamp once, before anything can delay the request. A
/// retry's age then includes every wait at this node, however many queues the request passes (rule R60).
/// </summary>
/// <remarks>The default lies long ago, so a missing stamp overstates an age, which is the safe direction.</remarks>
/// <param name="Timestamp">The time on the node's monotonic clock.</param>
internal readonly record struct Arrival(long Timestamp)
{
    /// <summary>
    /// The client's deadline by this node's wall clock, after which no change is proposed; none if it gave no deadline.
    /// The operation timeout applies in any case.
    /// </summary>
    public UnixTime Deadline { get; init; }

    public static Arrival Now(TimeProvider time) => new(time.GetTimestamp());

    /// <summary>How long ago the first attempt of a retry was sent; zero for a change that states no age.</summary>
    public TimeSpan AgeOf(Change change, TimeProvider time) =>
        change.RepeatAge == TimeSpan.Zero ? TimeSpan.Zero : change.RepeatAge + time.GetElapsedTime(Timestamp);
}
