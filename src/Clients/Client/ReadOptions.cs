namespace OrleansKv.Client;

/// <summary>Options of a read.</summary>
public sealed record ReadOptions
{
    /// <summary>
    /// The consistency of the read; linearizable by default. A Local read uses only the replica of the node that
    /// answers, so its value may be stale, or may never have been committed. The client over Orleans rejects
    /// Local. A Settled read determines the outcome of a change that ended as unknown.
    /// </summary>
    public Consistency Consistency { get; init; }

    /// <summary>
    /// The time limit for the call, including retries. It must be positive; null uses
    /// <see cref="RetryPolicy.Deadline"/>.
    /// </summary>
    public TimeSpan? Deadline { get; init; }
}
