namespace OrleansKv.Replication.Cluster;

/// <summary>The node cannot start. The message is one line for the operator: what is wrong and what to do.</summary>
internal sealed class StartException(string message, Exception? inner = null) : Exception(message, inner)
{
    public StartException(IReadOnlyList<string> problems) : this(string.Join("; ", problems)) => Problems = problems;

    /// <summary>Whether the failure may be temporary, so that simply starting the node again may work.</summary>
    public bool IsTransient { get; init; }

    /// <summary>One line for each thing that is wrong.</summary>
    public IReadOnlyList<string> Problems { get; } = [message];
}
