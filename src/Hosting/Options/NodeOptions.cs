using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Hosting.Options;

/// <summary>The addresses of one node in the cluster file.</summary>
/// <param name="Http">Where clients reach its API, host:port.</param>
/// <param name="Peer">Where other nodes reach its replica, host:port.</param>
/// <param name="Silo">Where other silos reach it, host:port; null in a cluster without silos.</param>
/// <param name="Gateway">Where Orleans clients reach it, host:port; null in a cluster without silos.</param>
/// <param name="Listen">Where the node listens, if that is not at the addresses at which it is reached.</param>
public sealed record NodeAddress(
    string Http, string Peer, string? Silo = null, string? Gateway = null, ListenAddresses? Listen = null)
{
    /// <summary>Where other nodes reach it, without the port.</summary>
    public string PeerHost => new ListenAddress("peer", Peer).Host;

    /// <summary>Where the node listens for its clients.</summary>
    public ListenAddress HttpListener => new("HTTP", Listen?.Http ?? Http);

    /// <summary>Where the node listens for Redis clients, host:port; null: it does not.</summary>
    public string? Redis { get; init; }

    /// <inheritdoc cref="Redis"/>
    public ListenAddress? RedisListener => Redis is null ? null : new("Redis", Redis);

    /// <summary>Where the node listens for other nodes.</summary>
    public ListenAddress PeerListener => new("peer", Listen?.Peer ?? Peer);
}

/// <summary>The object "listen" of a node: IP addresses and ports, for example behind an address translation.</summary>
public sealed record ListenAddresses(
    string? Http = null, string? Peer = null, string? Silo = null, string? Gateway = null)
{
    internal IEnumerable<string> All => new[] { Http, Peer, Silo, Gateway }.OfType<string>();
}

/// <summary>The options with which a node is started.</summary>
public sealed record NodeOptions(
    NodeId Node,
    string DataFolder,
    IReadOnlyDictionary<NodeId, NodeAddress> Nodes,
    ReplicationTiming Timing,
    DiskOptions? Disk = null)
{
    /// <summary>Null: all ports are without TLS.</summary>
    public ClusterCertificates? Certificates { get; init; }

    public NodeAddress Self => Nodes[Node];

    /// <summary>The names of all nodes in order, such as "A,B,C".</summary>
    public string Names => string.Join(',', Nodes.Keys.Order());

    /// <summary>What the replica needs to know.</summary>
    public ReplicaOptions Replica => new(
        Node, Nodes.ToDictionary(node => node.Key, node => (node.Value.Http, node.Value.Peer)), Timing)
    {
        ScrubBytes = (Disk ?? new()).ScrubBytes,
        VerifyBytes = (Disk ?? new()).VerifyBytes,
        CatchUpRecords = (Disk ?? new()).CatchUpRecordsPerSecond,
    };

    /// <exception cref="StartException">
    /// A value is missing or out of range; the message says which one and what is allowed.
    /// </exception>
    public NodeOptions Validated()
    {
        if (!Nodes.ContainsKey(Node))
            throw new StartException($"the cluster file has no node {Node}, only {Names}");
        if (Nodes.Count is 0 or > Limits.Voters)
            throw new StartException(
                $"the cluster file names {Nodes.Count} nodes; use 1 to {Limits.Voters}");
        return this;
    }
}
