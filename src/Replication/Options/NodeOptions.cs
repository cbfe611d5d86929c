using OrleansKv.Replication.Cluster;


namespace OrleansKv.Replication.Options;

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

    /// <summary>Bytes per second that a scrub of the disk reads; 0: it is not scrubbed.</summary>
    public long ScrubBytes => (Disk ?? new()).ScrubBytes;

    /// <summary>Bytes per second that each replica reads to be compared with the others; 0: only on demand.</summary>
    public long VerifyBytes => (Disk ?? new()).VerifyBytes;

    /// <summary>Records per second that the node fetches from others when it has missed them; 0: no bound.</summary>
    public int CatchUpRecords => (Disk ?? new()).CatchUpRecordsPerSecond;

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

/// <summary>The timing of a node, in milliseconds.</summary>
/// <param name="Operation">
/// Longest duration of one operation; 100 to 30,000. Default 2,500: a client gets an answer within 3 s.
/// </param>
/// <param name="Round">Longest wait for a majority in one round; 10 to 30,000. Default 1,000.</param>
/// <param name="Ping">
/// Pause between pings while requests are sent, 10 to 10,000. Default 200. An idle stream is pinged at half the
/// suspicion, but every 10,000 at least: the peer aborts a stream on which no ping arrives for 30,000.
/// </param>
/// <param name="Suspicion">
/// How long a peer may leave a request unanswered before it is suspected; at least three pings, at most 60,000. Default
/// 1,000: suspecting a peer that is only paused costs speed, not correctness.
/// </param>
/// <param name="Hedge">
/// How long a read waits for the first peer before it also asks the others; 1 to 10,000. Default 30.
/// </param>
/// <param name="CatchUp">Pause between two pulls of the changes of a peer; 10 to 60,000. Default 1,000.</param>
/// <param name="Grace">
/// Age from which a tombstone may be erased, together with its operation ids; 1,000 to 86,400,000 (one day). Default
/// 600,000 (ten minutes): longer than clients retry.
/// </param>
/// <param name="Heartbeat">
/// How long a watch over HTTP is silent before it gets a heartbeat; 10 to 60,000. Default 10,000.
/// </param>
public sealed record ReplicationTiming(
    [property: OptionRange(100, 30_000, "ms")] int Operation = 2500,
    [property: OptionRange(10, 30_000, "ms")] int Round = 1000,
    [property: OptionRange(10, ReplicationTiming.MaxPing, "ms")] int Ping = 200,
    [property: OptionRange(30, 60_000, "ms")] int Suspicion = 1000,
    [property: OptionRange(1, 10_000, "ms")] int Hedge = 30,
    [property: OptionRange(10, 60_000, "ms")] int CatchUp = 1000,
    [property: OptionRange(1000, 86_400_000, "ms")] int Grace = 600_000,
    [property: OptionRange(10, 60_000, "ms")] int Heartbeat = 10_000)
{
    /// <summary>The longest pause between two pings of any node, whatever its cluster file says.</summary>
    internal const int MaxPing = 10_000;

    /// <summary>Pause between pings while no request is sent; at most <see cref="MaxPing"/>.</summary>
    internal int IdlePing => Math.Max(Ping, Math.Min(Suspicion / 2, MaxPing));

    /// <returns>Null if the options fit together.</returns>
    internal string? Problem(Settings given) => Suspicion >= 3 * Ping ? null :
        $"{given.Where("timing.suspicion")} is {Suspicion} ms and {given.Where("timing.ping")} {Ping} ms: a peer is"
        + " suspected after three pings at the earliest, so raise the first or lower the second";
}
