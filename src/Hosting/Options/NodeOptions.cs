using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The options with which a node is started.</summary>
internal sealed record NodeOptions(
    NodeId Node,
    string DataFolder,
    IReadOnlyDictionary<NodeId, NodeAddress> Nodes,
    ReplicationTiming Timing,
    DiskOptions? Disk = null)
{
    /// <summary>The node's TLS certificates; null if no port uses TLS.</summary>
    public ClusterCertificates? Certificates { get; init; }

    /// <summary>The backup with which a new cluster begins; null: it begins empty.</summary>
    public string? Restore { get; init; }

    public BackupOptions Backup { get; init; } = new();

    /// <inheritdoc cref="ReplicaOptions.Advice"/>
    public VoteAdvice? Advice { get; init; }

    public NodeAddress Self => Nodes[Node];

    /// <summary>The names of all nodes in order, such as "A,B,C".</summary>
    public string Names => string.Join(',', Nodes.Keys.Order());

    /// <summary>The options for this node's replica, derived from these.</summary>
    public ReplicaOptions Replica => new(
        Node, Nodes.ToDictionary(node => node.Key, node => (node.Value.Http, node.Value.Peer)), Timing)
    {
        ScrubBytes = (Disk ?? new()).ScrubBytes,
        VerifyBytes = (Disk ?? new()).VerifyBytes,
        ParkedTerms = Consensus.ParkedTerms.Within((Disk ?? new()).CacheBytes / Storage.StoreOptions.ShareOfTerms),
        ActiveKeyBytes = (Disk ?? new()).CacheBytes / Storage.StoreOptions.ShareOfActiveKeys,
        CatchUpRecords = (Disk ?? new()).CatchUpRecordsPerSecond,
        Advice = Advice,
    };

    /// <exception cref="StartException">This node is not among the nodes, or its folders overlap.</exception>
    public NodeOptions Validated()
    {
        if (!Nodes.ContainsKey(Node))
            throw new StartException($"the cluster file has no node {Node}, only {Names}");
        return Backup.ProblemBeside(DataFolder) is { } problem ? throw new StartException(problem) : this;
    }
}
