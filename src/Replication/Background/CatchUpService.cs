using System.Collections.Immutable;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Background;

/// <summary>Runs the catch-up from every peer, as soon as the disk of the peer is known.</summary>
internal sealed class CatchUpService(
    ImmutableArray<PeerLink> links, Replica replica, QuorumOperations store, ClusterContext cluster,
    NodeMembership membership, CatchUpPace pace)
{
    private readonly PeerCatchUp?[] _peers = new PeerCatchUp?[links.Length];

    /// <summary>The catch-up from this peer; null while it has not started.</summary>
    public PeerCatchUp? For(NodeId node)
    {
        for (var i = 0; i < links.Length; i++)
            if (links[i].Node == node)
                return _peers[i];
        return null;
    }

    /// <summary>
    /// Whether this replica has everything that the reachable peers had stored one interval ago. Nothing is known of an
    /// unreachable peer.
    /// </summary>
    public bool IsCaughtUp
    {
        get
        {
            for (var i = 0; i < links.Length; i++)
                if (links[i].IsReachable && _peers[i] is not { IsCaughtUp: true })
                    return false;
            return true;
        }
    }

    public Task RunAsync(CancellationToken cancellation) =>
        Task.WhenAll(Enumerable.Range(0, links.Length).Select(i => RunAsync(i, cancellation)));

    private async Task RunAsync(int index, CancellationToken cancellation)
    {
        var link = links[index];
        while (!cancellation.IsCancellationRequested)
        {
            if (membership.HasVote && membership.VotingDisk(link.Node) is { } disk)
            {
                var peer = new PeerCatchUp(link, disk, () => link.Status, replica, store.RepairAsync, cluster, pace);
                _peers[index] = peer;
                await peer.RunAsync(() => membership.VotingDisk(link.Node) is not { } now || now == disk, cancellation);
            }
            await cluster.PauseAsync(cluster.Timing.Ping, cancellation);
        }
    }
}
