using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Cluster;

/// <summary>What a replica knows of the options of its node.</summary>
/// <param name="Nodes">The nodes of the cluster file at the start, with their addresses for clients and peers.</param>
public sealed record ReplicaOptions(
    NodeId Node, IReadOnlyDictionary<NodeId, (string Http, string Peer)> Nodes, ReplicationTiming Timing)
{
    /// <summary>The names of all nodes in order, such as "A,B,C".</summary>
    public string Names => string.Join(',', Nodes.Keys.Order());

    /// <summary>Bytes per second that a scrub of the disk reads; 0: it is not scrubbed.</summary>
    public long ScrubBytes { get; init; }

    /// <summary>Bytes per second that each replica reads to be compared with the others; 0: only on demand.</summary>
    public long VerifyBytes { get; init; }

    /// <summary>
    /// Records per second that catch-up fetches; 0: no bound; null: as many as clients leave room for.
    /// </summary>
    public int? CatchUpRecords { get; init; }

    /// <summary>Idle keys whose next write needs no prepare.</summary>
    public int ParkedTerms { get; init; } = Limits.ParkedTerms;

    /// <summary>Memory for the keys that are in use: their grains, proposers and values.</summary>
    public long ActiveKeyBytes { get; init; } = Limits.IdleProposerBytes;

    /// <summary>Null: the commands of kv.</summary>
    public VoteAdvice? Advice { get; init; }
}

/// <summary>What an operator has to do for a node without a vote.</summary>
/// <param name="Add">If it has not been added.</param>
/// <param name="Replace">If it has a new disk.</param>
public sealed record VoteAdvice(string Add, string Replace);
