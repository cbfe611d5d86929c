namespace OrleansKv;

/// <summary>A request to change one claimed or dead job.</summary>
/// <param name="Job">The key that the receipt or the dead letter's id names.</param>
/// <param name="Duration">The delay of a nack, or the lease of an extension; otherwise zero.</param>
internal sealed record JobChange(JobAction Action, JobKey Job, TimeSpan Duration = default)
{
    /// <summary>The idempotency key, by which a retry gets the result of the first attempt; null if none.</summary>
    public string? IdempotencyKey { get; init; }

    /// <summary>Whether the job is named by a receipt, as opposed to the id of a dead letter.</summary>
    public bool HasReceipt => Action is JobAction.Ack or JobAction.Nack or JobAction.Extend;

    /// <summary>Why the duration is invalid; null if it is valid.</summary>
    public string? Problem =>
        Action == JobAction.Extend ? QueueLimits.ProblemOfLease(Duration) : QueueLimits.ProblemOfDelay(Duration);
}

/// <summary>What a <see cref="JobChange"/> does. The numbers are sent between processes.</summary>
internal enum JobAction
{
    /// <summary>Deletes a claimed job, which is done.</summary>
    Ack = 0,

    /// <summary>Ends a lease early: the job is due again after a delay, or dead if that was its last attempt.</summary>
    Nack = 1,

    /// <summary>Makes a lease last at least for a given time from now.</summary>
    Extend = 2,

    /// <summary>Makes a dead letter due again, with all its attempts.</summary>
    RetryDead = 3,

    /// <summary>Deletes a dead letter.</summary>
    DeleteDead = 4,
}

/// <summary>What an operation of a transaction does to a queue. The numbers are sent between processes.</summary>
internal enum QueueStep
{
    /// <summary>The operation reads or changes its key.</summary>
    None = 0,

    /// <summary>The operation is a put whose key is the prefix of a sequence, which assigns the real key.</summary>
    Push = 1,

    /// <summary>The operation is a delete of the <see cref="JobKey"/> that a receipt names.</summary>
    Ack = 2,
}
