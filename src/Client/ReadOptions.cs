namespace OrleansKv.Client;

/// <summary>Options of a read.</summary>
public sealed record ReadOptions
{
    /// <summary>
    /// Local reads only the replica of the node that answers: the value may be stale, and may never have been
    /// chosen by a majority. Over Orleans, every read is linearizable.
    /// </summary>
    public Consistency Consistency { get; init; }

    /// <summary>From the first attempt to the end, above 0; null: the policy's.</summary>
    public TimeSpan? Deadline { get; init; }
}
