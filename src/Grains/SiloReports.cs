using System.Collections.Concurrent;
using System.Net;
using OrleansKv.Consensus;
using OrleansKv.Replication;

namespace OrleansKv.Grains;

/// <summary>Adds the Orleans-specific parts to a node's status: silos, gateways and key ownership.</summary>
internal static class SiloReports
{
    /// <summary>
    /// Caches the fraction of keys that a node owns, for each of the few sets of owners it has seen. An estimate costs
    /// as much as several gets, and every client polls the status.
    /// </summary>
    private static readonly ConcurrentDictionary<(NodeId Node, NodeSet Owners), double> Shares = new();

    /// <summary>
    /// Adds each node's silo and gateway, and the key owners. Clients use the gateways and owners to track the cluster.
    /// </summary>
    /// <param name="membership">Orleans' view of the silos; null while this node's silo is not up.</param>
    public static ClusterStatus WithSilos(
        this ClusterStatus status, ReplicaHost host, IReadOnlyDictionary<NodeId, NodeAddress> nodes,
        ClusterMembershipSnapshot? membership)
    {
        var owners = host.Owners.Eligible.ToArray();
        return status with
        {
            Process = status.Process! with { OwnedShare = ShareOf(host.Self, NodeSet.Of(owners)) },
            Owners = [.. owners.Select(owner => owner.ToString())],
            Nodes = [.. status.Nodes.Select(WithSilo)],
        };

        NodeStatus WithSilo(NodeStatus listed)
        {
            var gateway = nodes.GetValueOrDefault(NodeId.Parse(listed.Node))?.Gateway;
            var silo = membership?.Members.Values.Where(member => member.Name == listed.Node)
                .MaxBy(member => (member.Status != SiloStatus.Dead, member.SiloAddress.Generation));
            return listed with
            {
                Gateway = gateway,
                Membership = silo is null || gateway is null
                    ? null
                    : new($"{silo.Status}", $"{silo.SiloAddress}", Advertised(silo.SiloAddress.Endpoint, gateway)),
            };
        }
    }

    private static double ShareOf(NodeId node, NodeSet owners) =>
        Shares.GetOrAdd((node, owners), static asked => Rendezvous.ShareOf(asked.Node, asked.Owners.ToArray()));

    /// <summary>The gateway address that Orleans advertises: the silo's IP address with the gateway's port.</summary>
    private static string Advertised(IPEndPoint silo, string gateway)
    {
        var address = $"{silo}";
        return address[..address.LastIndexOf(':')] + gateway[gateway.LastIndexOf(':')..];
    }
}
