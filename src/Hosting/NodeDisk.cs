using System.Net.Sockets;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Hosting;

/// <summary>Opens the node's store.</summary>
internal static class NodeDisk
{
    /// <returns>The store, and why it must not vote; null when it may.</returns>
    /// <exception cref="StoreException">The folder cannot be used; nothing in it was changed.</exception>
    /// <exception cref="StartException">
    /// The folder belongs to another cluster; nothing in it was changed.
    /// </exception>
    public static async Task<(IAcceptorStore Store, string? NoVote)> OpenAsync(
        NodeOptions options, FirstRestore restore, Action<int>? converting = null)
    {
        using var folder = LockedStore.Lock(
            options.DataFolder, StoreOptionsOf(options) with { Converting = converting });
        await restore.RunAsync(folder);
        if (folder.Found is not { } found) return (folder.Open(options.Node), null);
        if (found.Identity.Node == options.Node)
        {
            await StartupVotersCheck.RunAsync(options, found.Identity, found.Configuration);
            return (folder.Open(options.Node), null);
        }
        // Another node's disk is left unchanged. A store in memory must not vote, even among empty nodes.
#pragma warning disable RS0030 // the id of a disk that no other node may know
        return (
            new MemoryStore(options.Node, Guid.NewGuid()),
            $"the data folder is node {found.Identity.Node}'s: give {options.Node} its own");
#pragma warning restore RS0030
    }

    private static StoreOptions StoreOptionsOf(NodeOptions options) => new StoreOptions
    {
        ReserveBytes = options.Disk?.ReserveBytes,
        QuotaBytes = options.Disk?.QuotaBytes,
        HasBallast = true,
    }.WithCaches((options.Disk ?? new()).CacheBytes);
}

/// <summary>
/// Checks with the running nodes that a disk belongs to their cluster, before it is opened for writing. Another
/// cluster's disk is left untouched: not even its count of starts is incremented.
/// </summary>
internal static class StartupVotersCheck
{
    /// <summary>
    /// The timeout for each peer's answer. It is short, because a frozen peer delays the start by this long, and the
    /// cluster may need this node for a majority.
    /// </summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(1);

    /// <exception cref="StartException">The disk belongs to a different cluster than a serving node does.</exception>
    public static async Task RunAsync(NodeOptions options, StoreIdentity disk, ClusterConfiguration? stored)
    {
        var formation = new Formation(options.Node, disk.DiskId, options.Names);
        foreach (var theirs in await AskAllAsync(options, disk, stored))
            ThrowIfRefused(formation.On(theirs, stored, iServe: false));
    }

    /// <summary>Exchanges handshake messages with all other nodes.</summary>
    /// <returns>The replies of the nodes that are running.</returns>
    internal static async Task<IEnumerable<Hello>> AskAllAsync(
        NodeOptions options, StoreIdentity disk, ClusterConfiguration? stored)
    {
        var hello = new Hello(options.Node, disk.DiskId, options.Names, IsServing: false, stored)
        {
            Starts = disk.Starts,
        };
        var others = options.Nodes.Where(node => node.Key != options.Node);
        var answers = await Task.WhenAll(
            others.Select(n => AskAsync(n.Key, n.Value.Peer, hello, options.Certificates)));
        return answers.OfType<Hello>();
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
            // Slow DNS must not make a running node look absent.
            if (await HostNames.System.TryResolveAsync(new Uri($"http://{address}").IdnHost) is []) return null;
            using var peer = new HttpPeerTransport(node, address, certificates);
#pragma warning disable RS0030 // a real socket
            using var limit = new CancellationTokenSource(AnswerTimeout);
#pragma warning restore RS0030
            return await peer.IntroduceAsync(mine, limit.Token);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or IOException
                                      or OperationCanceledException or CodecException)
        {
            return null; // the node is not running, and will be met later
        }
    }
}
