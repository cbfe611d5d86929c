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
    /// change that creates its key.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>Instead of a time to live: the exact time, whenever the request arrives.</summary>
    internal DateTimeOffset? ExpiresAt { get; init; }

    /// <summary>
    /// Identifies this change in all attempts, also after a restart of the process; 1 to 255 printable ASCII
    /// characters. Null: a new one.
    /// </summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>From the first attempt to the end, above 0; null: the policy's.</summary>
    public TimeSpan? Deadline { get; init; }

    /// <summary>Only if the key is at this revision: compare and set.</summary>
    public static WriteOptions IfRevision(long revision) => new() { Condition = Condition.At(revision) };
}
