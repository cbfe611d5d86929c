using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.Json;
using OrleansKv.Consensus;
using OrleansKv.Hosting.Network;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Storage;

namespace OrleansKv.Silo.Recovery;

/// <summary>
/// Refuses a recovery while another voter of the cluster is running. A recovery from one disk may lose writes that the
/// other voter still has.
/// </summary>
internal static class OtherVoters
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);
    private static readonly Dialer Dialer = new(MaxWait);

    /// <exception cref="StartException">
    /// Another voter may be running, or the cluster file does not list all voters.
    /// </exception>
    public static async Task RefuseAsync(
        ClusterSettings cluster, string folder, StoreSalvage store, CancellationToken stop)
    {
        var mine = store.Found;
        var names = NodeSet.Of(cluster.Nodes.Keys);
        // If the cluster file still lists this folder's node, it must list all its voters too, so that they can be
        // asked.
        if (mine?.Configuration is { } configuration && !IsRemoved(store) && names.Contains(mine.Identity.Node)
            && !((configuration.Current | configuration.Target) - names).IsEmpty)
            throw new StartException(
                $"the cluster file names the nodes {names}, but {folder} belongs to a cluster of"
                + $" {configuration.Names}: use a file that has all of them");
        var others = cluster.Nodes.Where(node => node.Key != mine?.Identity.Node);
        var answers = await Task.WhenAll(others.Select(node => AskAsync(cluster, node.Key, stop)));
        var voter = answers.FirstOrDefault(status => MayVote(status, mine?.Configuration?.ClusterId));
        if (voter is null) return;
        if (IsRemoved(store))
            throw new StartException(
                $"{voter.Node} runs, and is a voter of the cluster from which the node of {folder} was removed: its"
                + $" data is newer. To recover from {folder} anyway, stop {voter.Node} first.");
        throw new StartException(
            $"{voter.Node} runs, and its disk belongs to the same cluster. "
            + (store.Loss is null && mine is not null
                ? $"Start {mine.Identity.Node} on {folder}: together they may be a majority, and then nothing is lost. "
                : $"The store in {folder} is damaged: if that of {voter.Node} is not, recover from it. ")
            + $"To recover from {folder} anyway, stop {voter.Node} first.");
    }

    public static bool IsRemoved(StoreSalvage store) =>
        store.Found is { Configuration: { } configuration } found && configuration.Find(found.Identity.Node) is null;

    /// <returns>
    /// A warning if the folder's node was removed, may have been while it was down, or was still joining; otherwise
    /// null.
    /// </returns>
    public static string? Warning(NodeSet listed, StorePeek? found)
    {
        const string Advice = "its folder lacks everything written since. Prefer the folder of a voter, or a backup.";
        if (found is not { Identity.Node: var node, Configuration: { } configuration }) return null;
        if (configuration.Find(node) is null) return $"{node} was removed from its cluster: {Advice}";
        if (configuration.NewDisks.Contains(node) && configuration.HasMember(node, found.Identity.DiskId))
            return $"{node} had not finished joining its cluster: its disk may be only partly filled, and lack keys of"
                + " any age. Prefer the folder of another voter, or a backup.";
        return listed.Contains(node)
            ? null
            : $"{node} is not in the cluster file. If it was removed, {Advice}";
    }

    /// <summary>
    /// Whether a node may be a voter of the cluster, judging by its status. A node that has not reached a majority does
    /// not report itself as a voter, so only its problem code reveals a lost or new disk. With any other code, even an
    /// unknown one, it may vote.
    /// </summary>
    internal static bool MayVote(ClusterStatus? status, Guid? cluster)
    {
        if (status?.ClusterId is not { } id || (cluster is { } mine && id != mine.ToString("N"))) return false;
        if (status.Removed || status.Voters?.Contains(status.Node) == false) return false;
        return status.ProblemCode is not (ProblemCodes.NoVote or ProblemCodes.Filling);
    }

    /// <returns>The node's status; null if nothing accepts connections at its address.</returns>
    /// <exception cref="StartException">The address accepts connections, but returns no status.</exception>
    private static async Task<ClusterStatus?> AskAsync(ClusterSettings cluster, NodeId node, CancellationToken stop)
    {
        var address = cluster.Nodes[node].Http;
        if (!await IsTakenAsync(address, stop)) return null;
        try
        {
            using var http = new HttpClient(Handler(cluster, node)) { Timeout = MaxWait };
            var scheme = cluster.Tls is null ? "http" : "https";
            return await http.GetFromJsonAsync<ClusterStatus>($"{scheme}://{address}/_/cluster", stop);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException
                                      || (e is OperationCanceledException && !stop.IsCancellationRequested))
        {
            throw new StartException(
                $"{address} accepts connections, so {node} may be running and have a vote, but it does not report its "
                + $"status ({e.Message.TrimEnd('.')}). Stop {node} first");
        }
    }

    private static async Task<bool> IsTakenAsync(string address, CancellationToken stop)
    {
        var uri = new Uri($"http://{address}");
        try
        {
            using var socket = await Dialer.ConnectAsync(uri.IdnHost, uri.Port, stop);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    /// <summary>
    /// Creates the HTTP handler for asking a node. With TLS, it presents the certificate of any node whose private key
    /// is on this machine.
    /// </summary>
    private static SocketsHttpHandler Handler(ClusterSettings cluster, NodeId node)
    {
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = Dialer.OpenAsync };
        if (cluster.Tls is { } tls && cluster.Nodes.Keys.Select(Open).FirstOrDefault(c => c is not null) is { } own)
            handler.SslOptions = NodeTls.ToPeer(node, own);
        return handler;

        ClusterCertificates? Open(NodeId name)
        {
            try
            {
                return tls.Open(name);
            }
            catch (StartException)
            {
                return null; // of a node on another machine
            }
        }
    }
}
