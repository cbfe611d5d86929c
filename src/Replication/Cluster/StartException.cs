namespace OrleansKv.Replication.Cluster;

/// <summary>
/// The node cannot start. The message is one line for the operator: what is wrong and what to do.
/// </summary>
public sealed class StartException(string message, Exception? inner = null) : Exception(message, inner)
{
    public StartException(IReadOnlyList<string> problems) : this(string.Join("; ", problems)) => Problems = problems;

    /// <summary>Another start may succeed without any change.</summary>
    public bool MayPass { get; init; }

    /// <summary>One line for each thing that is wrong.</summary>
    public IReadOnlyList<string> Problems { get; } = [message];
}
