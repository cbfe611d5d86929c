namespace OrleansKv.Client;

/// <summary>Options of <see cref="IKeyValueClient.ClaimAsync"/>.</summary>
public sealed record ClaimOptions
{
    /// <summary>
    /// How long no other worker gets the job, above 0 and at most 7 days. The default is 30 s. A worker that needs
    /// longer extends the lease.
    /// </summary>
    public TimeSpan Lease { get; init; } = QueueLimits.DefaultLease;

    /// <summary>
    /// How long to wait if no job is due, at most 5 minutes. The default is not to wait. This time is added to the
    /// call's deadline.
    /// </summary>
    public TimeSpan Wait { get; init; }

    /// <summary>
    /// The attempt after which the job becomes a dead letter, unless it is acknowledged. The default is 5.
    /// </summary>
    public int MaxAttempts { get; init; } = QueueLimits.DefaultAttempts;

    /// <summary>
    /// A string of 1 to 255 printable ASCII characters. For ten minutes, a later call with the same string claims no
    /// second job. If null, each call generates one for its own retries.
    /// </summary>
    public string? IdempotencyKey { get; init; }
}
