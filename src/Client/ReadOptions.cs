namespace OrleansKv.Client;

/// <summary>Options of a read.</summary>
public sealed record ReadOptions
{
    /// <summary>
    /// The consistency of the read; linearizable by default. A Local read uses only the replica of the node that
    /// answers, so its value may be stale, or may never have been committed. Over Orleans, it is linearizable too.
    /// A Settled read finds out what became of a change whose outcome was unknown.
    /// </summary>
    public Consistency Consistency { get; init; }

    /// <summary>
    /// The time limit for the call, including retries. It must be positive; null uses
    /// <see cref="RetryPolicy.Deadline"/>.
    /// </summary>
    public TimeSpan? Deadline { get; init; }
}
