using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Cluster;

/// <summary>The options of a node that concern its replica.</summary>
/// <param name="Nodes">The nodes in the cluster file at startup, with their client and peer addresses.</param>
internal sealed record ReplicaOptions(
    NodeId Node, IReadOnlyDictionary<NodeId, (string Http, string Peer)> Nodes, ReplicationTiming Timing)
{
    /// <summary>The names of all nodes in order, such as "A,B,C".</summary>
    public string Names => string.Join(',', Nodes.Keys.Order());

    /// <summary>Bytes per second that a disk scrub reads; 0 disables scrubbing.</summary>
    public long ScrubBytes { get; init; }

    /// <summary>Bytes per second that the daily comparison reads at each replica; 0 disables the daily run.</summary>
    public long VerifyBytes { get; init; }

    /// <summary>Records per second that catch-up fetches; 0 for no limit, or null to adapt to client load.</summary>
    public int? CatchUpRecords { get; init; }

    /// <summary>The most idle keys whose Paxos terms are kept, so that their next write needs no prepare.</summary>
    public int ParkedTerms { get; init; } = Limits.ParkedTerms;

    /// <summary>The memory budget for keys in use: their grains, proposers and values.</summary>
    public long ActiveKeyBytes { get; init; } = Limits.IdleProposerBytes;

    /// <summary>The instructions in messages about a missing vote; null to suggest <c>kv</c> commands.</summary>
    public VoteAdvice? Advice { get; init; }
}

/// <summary>Instructions for the operator, used in messages about a node that has no vote.</summary>
/// <param name="Add">How to add a node to the cluster.</param>
/// <param name="Replace">How to give a node's new disk its vote.</param>
/// <param name="Unlist">How to take nodes that are gone out of the list of nodes.</param>
internal sealed record VoteAdvice(string Add, string Replace, string Unlist);
