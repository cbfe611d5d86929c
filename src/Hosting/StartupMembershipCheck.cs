using System.Net.Sockets;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>
/// Checks that a disk belongs to this cluster before it is opened for writing, by sending hellos to the running
/// nodes. If it belongs to another one, not even its boot number is incremented.
/// </summary>
public static class StartupMembershipCheck
{
    /// <exception cref="StartException">
    /// The disk belongs to another cluster than the file or a serving node.
    /// </exception>
    public static async Task RunAsync(NodeOptions options, StoreIdentity disk, ClusterConfiguration? stored)
    {
        var formation = new Formation(options.Node, disk.DiskId, options.Names);
        if (stored is not null) ThrowIfRefused(formation.OnStored(stored));
        var hello = new Hello(options.Node, disk.DiskId, options.Names, IsServing: false, stored)
        {
            Starts = disk.Starts,
        };
        var others = options.Nodes.Where(node => node.Key != options.Node);
        var answers = await Task.WhenAll(
            others.Select(n => AskAsync(n.Key, n.Value.Peer, hello, options.Certificates)));
        foreach (var theirs in answers.OfType<Hello>()) ThrowIfRefused(formation.On(theirs, stored, iServe: false));
    }

    private static void ThrowIfRefused(FormationStep step)
    {
        if (step is FormationStep.Refuse refuse) throw new StartException(refuse.Reason);
    }

    private static async Task<Hello?> AskAsync(
        NodeId node, string address, Hello mine, ClusterCertificates? certificates)
    {
        try
        {
            using var http = PeerHttp.Client(node, address, certificates);
            return await http.IntroduceAsync(mine, node, CancellationToken.None);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or IOException
                                      or OperationCanceledException or CodecException)
        {
            return null; // the node is not running, and will be met later
        }
    }
}
