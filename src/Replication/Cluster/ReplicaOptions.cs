using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Cluster;

/// <summary>What a replica knows of the options of its node.</summary>
/// <param name="Nodes">All nodes, with the addresses at which clients and peers reach them.</param>
public sealed record ReplicaOptions(
    NodeId Node, IReadOnlyDictionary<NodeId, (string Http, string Peer)> Nodes, ReplicationTiming Timing)
{
    public const int UsualCatchUpRecords = 2000;

    /// <summary>The names of all nodes in order, such as "A,B,C".</summary>
    public string Names => string.Join(',', Nodes.Keys.Order());

    /// <summary>Bytes per second that a scrub of the disk reads; 0: it is not scrubbed.</summary>
    public long ScrubBytes { get; init; }

    /// <summary>Bytes per second that each replica reads to be compared with the others; 0: only on demand.</summary>
    public long VerifyBytes { get; init; }

    /// <summary>Records per second that the node fetches from others when it has missed them; 0: no bound.</summary>
    public int CatchUpRecords { get; init; } = UsualCatchUpRecords;
}
