using System.Collections.Concurrent;
using System.Net;
using Orleans.Runtime;
using OrleansKv.Consensus;
using OrleansKv.Replication;

namespace OrleansKv.Grains;

/// <summary>The part of a node's status that only a cluster with silos has.</summary>
public static class SiloReports
{
    /// <summary>
    /// The share of a node among each set of owners that it has seen, of which there are few. Estimating a share costs
    /// several gets, and every client polls the status.
    /// </summary>
    private static readonly ConcurrentDictionary<(NodeId Node, NodeSet Owners), double> Shares = new();

    /// <summary>Adds the owners of keys and the gateways, by which clients follow the cluster, and the silos.</summary>
    /// <param name="membership">Null while this node's silo is not up.</param>
    public static ClusterStatus WithSilos(
        this ClusterStatus status, ReplicaHost host, IReadOnlyDictionary<NodeId, NodeAddress> nodes,
        ClusterMembershipSnapshot? membership)
    {
        var owners = host.Owners.Eligible.ToArray();
        return status with
        {
            Process = status.Process! with { OwnedShare = ShareOf(host.Cluster.Self, NodeSet.Of(owners)) },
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

    /// <summary>Orleans advertises the port of a gateway at the IP address of its silo.</summary>
    private static string Advertised(IPEndPoint silo, string gateway)
    {
        var address = $"{silo}";
        return address[..address.LastIndexOf(':')] + gateway[gateway.LastIndexOf(':')..];
    }
}
