namespace OrleansKv;

/// <summary>A worker's request for the next due job of a queue.</summary>
/// <param name="Wait">How long to wait if no job is due.</param>
/// <param name="MaxAttempts">The attempt after whose failure the claimed job becomes a dead letter.</param>
internal sealed record ClaimRequest(string Queue, TimeSpan Lease, TimeSpan Wait, int MaxAttempts)
{
    /// <summary>The idempotency key, by which a retry gets the job of the first attempt; null if none.</summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>Whether an earlier attempt with the same idempotency key may have claimed a job.</summary>
    public bool MayBeRetry { get; init; }

    /// <summary>Why the request is invalid; null if it is valid.</summary>
    public string? Problem => JobKey.ProblemOfQueue(Queue) ?? QueueLimits.ProblemOfLease(Lease) ?? this switch
    {
        _ when Wait < TimeSpan.Zero || Wait > QueueLimits.MaxWait => "The wait must be 0 to 300 seconds.",
        { MaxAttempts: < 1 } => "The maximum number of attempts must be at least 1.",
        { IdempotencyKey: { } given } when !IdempotencyKeys.IsValid(given) =>
            $"The idempotency key must be 1 to {IdempotencyKeys.MaxLength} printable ASCII characters.",
        _ => null,
    };
}
