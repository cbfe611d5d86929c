namespace OrleansKv.Cli.Bulk;

/// <summary>
/// Assigns each key of an import to a worker and a server. If the servers' node names are known, it picks the key's
/// owner, which saves a hop. A wrong guess costs only that hop, since any node serves any key.
/// </summary>
internal sealed class ImportRoutes(ServerChoice servers, string? application)
{
    /// <summary>
    /// The target number of concurrent import requests: enough to fill group commits, few enough to leave capacity for
    /// other clients.
    /// </summary>
    private const double UsualWorkers = 6;

    private readonly string _prefix = application is null ? "" : Applications.PrefixOf(application);

    /// <summary>The node ids, in the order of the servers; empty if a server is known only by its address.</summary>
    private readonly NodeId[] _nodes = servers.Servers.All(server => NodeId.TryParse(server.Name, out _))
        ? [.. servers.Servers.Select(server => NodeId.Parse(server.Name))]
        : [];

    /// <summary>The number of workers, which is divided evenly among the servers.</summary>
    public int Workers { get; } = servers.Servers.Count * (int)Math.Ceiling(UsualWorkers / servers.Servers.Count);

    public int WorkerOf(string key)
    {
        var (any, count) = ((int)((uint)key.GetHashCode() % Workers), servers.Servers.Count);
        return Rendezvous.Owner(_prefix + key, _nodes) is { } owner
            ? any - (any % count) + Array.IndexOf(_nodes, owner)
            : any;
    }

    /// <summary>Splits lines into one batch per server, unless there are too few for that to pay off.</summary>
    public IEnumerable<(ImportLine[] Lines, ServerChoice Servers)> Divide(ImportLine[] lines) =>
        lines.Length < 2 * BatchSchedule.Concurrent * servers.Servers.Count
            ? [(lines, servers)]
            : lines.GroupBy(line => WorkerOf(line.Key) % servers.Servers.Count)
                .Select(some => (some.ToArray(), ServersOf(some.Key)));

    public ServerChoice ServersOf(int worker) => servers.StartingAt(servers.Servers[worker % servers.Servers.Count]);
}
