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
/// Refuses a recovery while another node of the cluster runs on a disk that has a vote: with it, nothing may be lost.
/// </summary>
internal static class OtherVoters
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);
    private static readonly Dialer Dialer = new(MaxWait);

    /// <exception cref="StartException">Such a node answers, or the cluster file names other nodes.</exception>
    public static async Task RefuseAsync(
        ClusterSettings cluster, string folder, StoreSalvage store, CancellationToken stop)
    {
        var mine = store.Found;
        var names = NodeSet.Of(cluster.Nodes.Keys);
        // A folder that the file still lists must have the addresses of its voters there, so that they can be asked.
        if (mine?.Configuration is { } configuration && Warning(cluster, store) is null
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

    /// <returns>Null unless the node of the folder was removed, or may have been while it was down.</returns>
    public static string? Warning(ClusterSettings cluster, StoreSalvage store)
    {
        const string Advice = "its folder lacks everything written since. Prefer the folder of a voter, or a backup.";
        if (store.Found is not { Identity.Node: var node, Configuration: not null }) return null;
        if (IsRemoved(store)) return $"{node} was removed from its cluster: {Advice}";
        return cluster.Nodes.ContainsKey(node)
            ? null
            : $"{node} is not in the cluster file. If it was removed, {Advice}";
    }

    /// <summary>
    /// A node that has reached no majority yet does not show itself as a voter, so only the code of its problem tells
    /// that its disk is lost or new. With any other code, even an unknown one, it may vote.
    /// </summary>
    internal static bool MayVote(ClusterStatus? status, Guid? cluster)
    {
        if (status?.ClusterId is not { } id || (cluster is { } mine && id != mine.ToString("N"))) return false;
        if (status.Removed || status.Voters?.Contains(status.Node) == false) return false;
        return status.ProblemCode is not (ProblemCodes.NoVote or ProblemCodes.Filling);
    }

    /// <returns>Null when nothing accepts connections at the address of the node.</returns>
    /// <exception cref="StartException">Something does, but does not say whether it has a vote.</exception>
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
                $"{address} accepts connections, so {node} may be running, and have a vote: but it does not tell its"
                + $" status ({e.Message.TrimEnd('.')}). Stop {node} first");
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

    /// <summary>With TLS, it shows the certificate of any node whose key is here.</summary>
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
