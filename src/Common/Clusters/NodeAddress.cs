namespace OrleansKv;

/// <summary>The addresses of one node in the cluster file.</summary>
/// <param name="Http">Where clients reach its API, host:port.</param>
/// <param name="Peer">Where other nodes reach its replica, host:port.</param>
/// <param name="Silo">Where other silos reach it, host:port; null in a cluster without silos.</param>
/// <param name="Gateway">Where Orleans clients reach it, host:port; null in a cluster without silos.</param>
/// <param name="Listen">Where the node listens, if that is not at the addresses at which it is reached.</param>
/// <param name="Redis">Where it listens for Redis clients, host:port; null: it does not.</param>
internal sealed record NodeAddress(
    string Http, string Peer, string? Silo = null, string? Gateway = null, ListenAddresses? Listen = null,
    string? Redis = null)
{
    public const int DefaultPort = 3000;

    /// <summary>
    /// Creates a node's addresses from its host and HTTP port. The peer, silo and gateway ports are 100, 200 and 300
    /// higher.
    /// </summary>
    public static NodeAddress At(string host, int port = DefaultPort) =>
        new($"{host}:{port}", $"{host}:{port + 100}", $"{host}:{port + 200}", $"{host}:{port + 300}");
}

/// <summary>
/// A node's "listen" section: the IP addresses and ports to bind if they differ from those that others connect to, as
/// behind NAT.
/// </summary>
internal sealed record ListenAddresses(
    string? Http = null, string? Peer = null, string? Silo = null, string? Gateway = null);
