namespace OrleansKv.Client;

/// <summary>What a client knows about the nodes at one moment.</summary>
/// <param name="Status">The latest cluster status that the client has accepted; null before the first.</param>
/// <param name="Known">The voters that have answered this client at their own addresses.</param>
/// <param name="Ready">The known voters that are ready to serve requests.</param>
/// <param name="Lost">The addresses of the nodes that the others do not reach.</param>
internal sealed record KnownNodes(
    ClusterStatus? Status, IReadOnlyList<Server> Known, IReadOnlyDictionary<NodeId, Server> Ready,
    HashSet<string> Lost)
{
    public static readonly KnownNodes Empty = new(null, [], new Dictionary<NodeId, Server>(), []);

    private readonly NodeId[] _owners =
        [.. (Status?.Owners ?? []).Where(name => NodeId.TryParse(name, out _)).Select(NodeId.Parse)];

    /// <summary>The server that supplied the cluster status.</summary>
    public Server? Source { get; init; }

    /// <summary>
    /// Whether the other nodes cannot reach a server, or its address is not a voter's. The server that sent the status
    /// is exempt from the second test, because its address may be an alias of a voter.
    /// </summary>
    public bool IsOutOfService(Server server) => Lost.Contains(server.Address)
        || (server != Source && Status?.Nodes.Any(node => node.Voter && node.Http == server.Name) == false);

    /// <summary>
    /// Returns the server that probably owns a key. A wrong guess costs one hop: any node serves any key.
    /// </summary>
    /// <param name="stored">The key as the nodes store it, including any application prefix.</param>
    /// <returns>Null if its owner is not known, or does not serve this client.</returns>
    public Server? OwnerOf(Key stored) =>
        Rendezvous.Owner(stored.Text, _owners) is { } owner ? Ready.GetValueOrDefault(owner) : null;
}
