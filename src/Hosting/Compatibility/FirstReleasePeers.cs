using System.Net.Http.Json;
using System.Text.Json;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting;

/// <summary>
/// Keeps a node from converting the store of release 0.1 while most other nodes still run that release, which could not
/// open the folder afterward. A 0.1 node does not understand the current peer handshake, so it is recognized by its
/// cluster status, which is read over HTTP.
/// </summary>
internal static class FirstReleasePeers
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="StartException">Without the nodes that run 0.1, there is no majority.</exception>
    public static async Task RefuseAsync(NodeOptions options)
    {
        var dialer = new Dialer(AnswerTimeout);
        var handler = new SocketsHttpHandler { UseProxy = false, ConnectCallback = dialer.OpenAsync };
        using var http = new HttpClient(handler) { Timeout = AnswerTimeout };
        var others = options.Nodes.Where(node => node.Key != options.Node).ToArray();
        var answers = await Task.WhenAll(others.Select(node => RunsFirstReleaseAsync(http, node.Value.Http)));
        var older = others.Where((_, i) => answers[i]).Select(node => node.Key).ToArray();
        if (2 * older.Length >= options.Nodes.Count)
            throw new StartException(
                $"it cannot serve beside release 0.1 on {string.Join(',', older)}: stop all nodes, and then start"
                + " this release on each. Its data folder is unchanged");
    }

    private static async Task<bool> RunsFirstReleaseAsync(HttpClient http, string address)
    {
        try
        {
            var status = new Uri($"http://{address}/_/cluster");
            if (await HostNames.System.TryResolveAsync(status.IdnHost) is []) return false;
            return await http.GetFromJsonAsync<ClusterStatus>(status) is { Node: not null, Silo: null };
        }
        catch (Exception e) when (e is HttpRequestException or IOException or JsonException or UriFormatException
                                      or OperationCanceledException)
        {
            return false;
        }
    }
}
