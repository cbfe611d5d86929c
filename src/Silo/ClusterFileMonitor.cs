using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Silo;

/// <summary>
/// Reloads the cluster file while the node runs, to pick up changes to the other nodes' addresses and to "hosts". A
/// file that cannot be used changes nothing.
/// </summary>
/// <remarks>
/// It polls, because change notifications miss network file systems and the symbolic links that Kubernetes swaps.
/// </remarks>
/// <param name="started">The settings with which the node was started.</param>
/// <param name="read">Reads the settings again, in the same way as at startup.</param>
/// <param name="apply">Applies the file's nodes and hosts. Returns the reason for rejecting them, or null.</param>
internal sealed class ClusterFileMonitor(
    NodeId node, Settings started, Func<Settings> read, Func<ClusterSettings, string?> apply, ILogger log)
{
    private const int Pause = 1000; // milliseconds

    private readonly Lock _gate = new();
    private readonly NodeAddress _own = ClusterSettings.Of(started).Nodes[node];
    private ClusterSettings _used = ClusterSettings.Of(started);
    private string? _text;
    private string _waiting = "";
    private volatile string? _problem;

    /// <summary>Why the current cluster file was rejected; null if it is in use.</summary>
    public string? Problem => _problem;

    public async Task RunAsync(TimeProvider time, CancellationToken stop)
    {
        while (started.File is not null && !stop.IsCancellationRequested)
        {
            await Task.Delay(SharedTick.Align(Pause, time), time, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!stop.IsCancellationRequested) Check();
        }
    }

    public void Check()
    {
        if (started.File is not { } path) return;
        lock (_gate)
        {
            // A refused file is tried again although it is the same: the voters may have changed.
            var text = TextOf(path);
            if (text is not null && text == _text) return;
            var problem = TryUse()?.TrimEnd('.');
            if (problem is not null && problem != _problem) Log.ClusterFileRejected(log, node, problem);
            if (problem is null && _problem is not null) Log.ClusterFileUsable(log, node);
            (_problem, _text) = (problem, problem is null ? text : null);
        }
    }

    private string? TryUse()
    {
        try
        {
            var given = read();
            var file = ClusterSettings.Of(given);
            ApiLimitsFile.Read(file.Limits);
            if (file.Nodes.GetValueOrDefault(node) is { } own && own != _own)
                return $"{started.File} gives {node} other addresses, which it uses only after a restart";
            if (file.Membership is not null && _used.Membership is not null
                && file.Nodes.FirstOrDefault(n => n.Value.Silo is null).Key is { Number: > 0 } bare)
                return $"node {bare} in {started.File} has no \"silo\" address, and the other nodes have silos";
            if (apply(file) is { } refusal) return refusal;
            Announce(file, given);
            return null;
        }
        catch (StartException e)
        {
            return string.Join("; ", e.Problems);
        }
    }

    private void Announce(ClusterSettings file, Settings given)
    {
        if (file.Nodes.Count != _used.Nodes.Count || file.Nodes.Except(_used.Nodes).Any())
            Log.NodesChanged(log, node, string.Join(", ", file.Nodes.OrderBy(n => n.Key).Select(Text)));
        _used = file;
        var waiting = string.Join(", ", started.Names.Union(given.Names).Except(["nodes", "hosts"])
            .Where(name => !JsonNode.DeepEquals(started[name]?.Value, given[name]?.Value)).Order());
        if (waiting.Length > 0 && waiting != _waiting) Log.RestartNeeded(log, node, waiting);
        _waiting = waiting;

        static string Text(KeyValuePair<NodeId, NodeAddress> listed) => $"{listed.Key} at {listed.Value.Peer}";
    }

    private static string? TextOf(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // reading the options reports it
        }
    }
}
