namespace OrleansKv;

/// <summary>
/// The outcome of a change. Every change has exactly one; an unknown outcome is never reported as a failure.
/// </summary>
public abstract record WriteResult
{
    private WriteResult()
    {
    }

    /// <summary>The change has taken effect, and is synced to the disks of a majority.</summary>
    /// <param name="Revision">The key's revision after the change.</param>
    /// <param name="Created">The key had no value before.</param>
    /// <param name="Number">
    /// The number that the operation returns, such as the sum of an increment, or the expiry set by a touch in Unix
    /// milliseconds (0: never); otherwise null.
    /// </param>
    public sealed record Committed(long Revision, bool Created, long? Number = null) : WriteResult
    {
        /// <summary>The value that the operation returns; null if it returns none.</summary>
        public Value? Value { get; init; }
    }

    /// <summary>The condition failed; nothing was changed.</summary>
    /// <param name="Revision">The current revision; null when the key has no value.</param>
    public sealed record ConditionFailed(long? Revision) : WriteResult;

    /// <summary>An increment found a value that is not a 64-bit integer; nothing was changed.</summary>
    public sealed record NotANumber(long Revision) : WriteResult;

    /// <summary>The sum would not fit in 64 bits; nothing was changed.</summary>
    /// <param name="Revision">The current revision; null when the key has no value.</param>
    public sealed record Overflow(long? Revision) : WriteResult;

    /// <summary>The operation does not apply to a value of this media type; nothing was changed.</summary>
    public sealed record WrongType(string Reason) : WriteResult;

    /// <summary>The value would exceed the size limit; nothing was changed.</summary>
    public sealed record TooLong(string Reason) : WriteResult;

    /// <summary>The idempotency key was used before, for a different request; nothing was changed.</summary>
    public sealed record IdempotencyMismatch : WriteResult;

    /// <summary>Definitely not applied, and will not be applied later. Safe to retry.</summary>
    public sealed record NotApplied(string Reason) : WriteResult;

    /// <summary>
    /// Definitely not applied: too few replicas have room on their disks for another value. Deleting keys, or freeing
    /// disk space, helps; retrying alone does not.
    /// </summary>
    public sealed record InsufficientStorage(string Reason) : WriteResult;

    /// <summary>
    /// The change may have taken effect, or may later: it was sent to the replicas, but no majority responded.
    /// </summary>
    public sealed record Unknown(string Reason) : WriteResult
    {
        /// <summary>
        /// Whether the key may have forgotten the change's id, so that a retry could apply the change twice. If so,
        /// read the key with <see cref="Consistency.Settled"/> to find out the outcome; do not retry.
        /// </summary>
        public bool IsForgotten { get; init; }

        /// <summary>
        /// Whether the client retried the change and the retry failed its condition, which means that no earlier
        /// attempt had been applied (rule R60). If the condition names a past revision of the key, none can be applied
        /// later either.
        /// </summary>
        internal bool RetryFailedCondition { get; init; }
    }
}
