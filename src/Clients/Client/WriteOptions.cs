namespace OrleansKv.Client;

/// <summary>Options of a change.</summary>
public sealed record WriteOptions
{
    /// <summary>Applies a change only if the key exists.</summary>
    public static readonly WriteOptions IfExists = new() { Condition = Condition.Exists };

    /// <summary>Applies a change only if the key does not exist.</summary>
    public static readonly WriteOptions IfAbsent = new() { Condition = Condition.Absent };

    /// <summary>What must be true of the current value for the change to apply; the default is always true.</summary>
    public Condition Condition { get; init; }

    /// <summary>
    /// The time until the key expires, above 0 and at most 100 years; null: never. Used by a set, and by any other
    /// change that creates its key. A delete or a touch rejects it.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// For a push, how long until a worker can claim the job, at most 100 years. Every other change rejects it.
    /// </summary>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// An absolute expiry time. Unlike a time to live, it does not depend on when the request arrives.
    /// </summary>
    internal DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>
    /// A string of 1 to 255 printable ASCII characters by which the store recognizes retries of this change. A later
    /// call with the same string gets the first result for ten minutes, which makes the change cost as much as a
    /// transaction. If null, each call generates one for its own retries.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>
    /// Whether the store need not keep a receipt for <see cref="IdempotencyKey"/>, because this library chose it and
    /// repeats it only promptly.
    /// </summary>
    internal bool NeedsNoReceipt { get; init; }

    /// <summary>
    /// The time limit for the call, including retries. It must be positive; null uses
    /// <see cref="RetryPolicy.Deadline"/>.
    /// </summary>
    public TimeSpan? Deadline { get; init; }

    /// <summary>Returns options that apply a change only if the key is at this revision (compare-and-set).</summary>
    public static WriteOptions IfRevision(long revision) => new() { Condition = Condition.At(revision) };
}
