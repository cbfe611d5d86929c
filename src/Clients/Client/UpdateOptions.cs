namespace OrleansKv.Client;

/// <summary>Options of UpdateAsync. Name this type in the call: a bare <c>new()</c> means WriteOptions.</summary>
/// <remarks>
/// There is no idempotency key, because a second call computes another change. To make an update safe to repeat, record
/// the id of the request in the value.
/// </remarks>
public sealed record UpdateOptions
{
    private readonly bool? _keepsExpiry;

    /// <summary>
    /// What must be true of the value that is replaced, such as <see cref="Condition.Exists"/>. Otherwise the call
    /// throws a <see cref="ConditionFailedException"/>, without passing that value to the function.
    /// </summary>
    public Condition Condition { get; init; }

    /// <summary>
    /// Whether a key that exists keeps its time of expiry, or its lack of one. Default: true, unless there is a
    /// <see cref="TimeToLive"/>.
    /// </summary>
    public bool KeepExpiry
    {
        get => _keepsExpiry ?? TimeToLive is null;
        init => _keepsExpiry = value;
    }

    /// <summary>
    /// The time until the key expires, above 0 and at most 100 years. With <see cref="KeepExpiry"/>, it applies only if
    /// the update creates the key.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// The time limit for each read and each write of the update. It must be positive; null uses
    /// <see cref="RetryPolicy.Deadline"/>.
    /// </summary>
    public TimeSpan? Deadline { get; init; }
}
