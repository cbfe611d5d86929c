using System.Net;
using Orleans.Runtime;
using OrleansKv.Consensus;
using OrleansKv.Replication;

namespace OrleansKv.Grains;

/// <summary>The part of a node's status that only a cluster with silos has.</summary>
public static class SiloReports
{
    /// <summary>Adds the owners of keys and the gateways, by which clients follow the cluster, and the silos.</summary>
    /// <param name="membership">Null while this node's silo is not up.</param>
    public static ClusterStatus WithSilos(
        this ClusterStatus status, ReplicaHost host, IReadOnlyDictionary<NodeId, NodeAddress> nodes,
        ClusterMembershipSnapshot? membership)
    {
        var owners = host.Owners.Eligible.ToArray();
        return status with
        {
            Process = status.Process! with { OwnedShare = Rendezvous.ShareOf(host.Cluster.Self, owners) },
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

    /// <summary>Orleans advertises the port of a gateway at the IP address of its silo.</summary>
    private static string Advertised(IPEndPoint silo, string gateway)
    {
        var address = $"{silo}";
        return address[..address.LastIndexOf(':')] + gateway[gateway.LastIndexOf(':')..];
    }
}
