using System.Net;
using System.Net.Sockets;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Silo;

/// <summary>This node's silo settings from the cluster file, validated.</summary>
/// <param name="Address">Where other silos reach this one, host:port.</param>
/// <param name="Gateway">Where the silo listens for Orleans clients.</param>
/// <param name="GatewayPort">The gateway port that is advertised to Orleans clients, on the silo's host.</param>
internal sealed record SiloSettings(
    NodeId Node, string Address, int GatewayPort, ListenAddress Silo, ListenAddress Gateway,
    MembershipOptions Membership, TimeSpan ResponseTimeout)
{
    /// <summary>The node's TLS certificates; null if the silo's ports do not use TLS.</summary>
    public ClusterCertificates? Certificates { get; init; }

    /// <summary>The hosts of the other silos, each with its peer port, which listens before the silo does.</summary>
    public IReadOnlyList<DnsEndPoint> OtherNodes { get; init; } = [];

    /// <exception cref="StartException">The membership or an address is missing or wrong.</exception>
    public static SiloSettings Of(NodeOptions node, MembershipOptions membership)
    {
        MembershipSchema.Check(membership);
        var (silo, gateway) = (Given(node, node.Self.Silo, "silo"), Given(node, node.Self.Gateway, "gateway"));
        return new(
            node.Node, silo, new ListenAddress("gateway", gateway).Port,
            new("silo", node.Self.Listen?.Silo ?? silo), new("gateway", node.Self.Listen?.Gateway ?? gateway),
            membership, TimeSpan.FromMilliseconds(2 * node.Timing.Operation))
        {
            Certificates = node.Certificates,
            OtherNodes = [.. OtherNodesOf(node)],
        };
    }

    /// <exception cref="StartException">A port is in use, or its address is not one of this machine.</exception>
    public void EnsurePortsFree()
    {
        Silo.EnsureFree();
        Gateway.EnsureFree();
    }

    /// <summary>
    /// The address that identifies the silo in the membership. Silos reach each other by IP addresses, so a name is
    /// resolved whenever a silo is built.
    /// </summary>
    /// <exception cref="SocketException">The name cannot be resolved now.</exception>
    public async Task<IPEndPoint> ResolveAsync(CancellationToken cancellation)
    {
        var advertised = new ListenAddress("silo", Address);
        if (advertised.IsFixed) return advertised.EndPoint;
        var found = await HostNames.System.ResolveCurrentAsync(advertised.Host, cancellation);
        found = AdvertisedAddress.WithoutPrivateOnes(advertised.Host, found, Machine.Current());
        return new(await AdvertisedAddress.ChooseAsync(found, OtherNodes, cancellation), advertised.Port);
    }

    /// <returns>
    /// A monitor for DNS changes of the silo's host name; null if the host is an IP address or localhost.
    /// </returns>
    public AddressWatch? Watch(IPAddress joined) => new ListenAddress("silo", Address) is { IsFixed: false } named
        ? new(joined, cancellation => HostNames.System.ResolveCurrentAsync(named.Host, cancellation))
        : null;

    private static IEnumerable<DnsEndPoint> OtherNodesOf(NodeOptions node)
    {
        foreach (var (_, other) in node.Nodes.Where(listed => listed.Key != node.Node))
            if (ListenAddress.TryParse(other.Silo ?? "", out var host, out _)
                && ListenAddress.TryParse(other.Peer, out _, out var port))
                yield return new(host, port);
    }

    private static string Given(NodeOptions node, string? text, string what) => text is { Length: > 0 }
        ? text
        : throw new StartException(
            $"node {node.Node} has no \"{what}\" address in the cluster file: a cluster with a \"membership\""
            + " needs one for each node; with \"membership\": \"none\" nodes run without silos");
}
