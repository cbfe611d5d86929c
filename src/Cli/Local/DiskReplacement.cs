using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Local;

/// <summary>'node replace': starts the replacement of a disk and waits until the new one has its vote.</summary>
internal sealed class DiskReplacement(Terminal terminal, Connection connection, bool json) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Between two lines that differ in their numbers only.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>For a node that was started a moment ago.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    private readonly NodeClient _nodes = new(terminal.Time, connection.Client.Access);

    public async Task<int> RunAsync(string name, bool wait, CancellationToken cancellation)
    {
        var node = await NodeOfAsync(name, cancellation);
        await WaitForConnectionAsync(node, cancellation);
        var start = new KvRequest(HttpMethod.Post, $"/_/cluster?replace={node}");
        await connection.Client.SendAndCheckAsync(connection.Servers, start, cancellation);
        Report($"The new disk of {node} is being filled from the other nodes. It gets its vote when that is done.");
        if (wait && !await WaitAsync(node, cancellation)) return ExitCode.Interrupted;
        return ExitCode.Ok;
    }

    public void Dispose() => _nodes.Dispose();

    /// <param name="name">Its letter or its host.</param>
    private async Task<string> NodeOfAsync(string name, CancellationToken cancellation)
    {
        if (NodeId.TryParse(name, out var node)) return $"{node}";
        foreach (var server in connection.Servers.Servers)
            if (await _nodes.StatusAsync(server, cancellation) is { } status
                && ServerNames.Find([.. ServersIn(status)], name) is { } found)
                return found.Name;
        throw CliException.Usage($"'{name}' is not the name of a node: use A, B or C, or its host.");
    }

    private static IEnumerable<Server> ServersIn(ClusterStatus status) =>
        status.Nodes.Where(node => node.Http is not null).Select(node => new Server(node.Node, $"http://{node.Http}"));

    private async Task WaitForConnectionAsync(string node, CancellationToken cancellation)
    {
        var since = terminal.Time.GetTimestamp();
        for (var isFirst = true; terminal.Time.GetElapsedTime(since) < StartTimeout; isFirst = false)
        {
            if ((await SeenAsync(node, cancellation))?.State is not ("unreachable" or "suspected")) return;
            if (isFirst) Report($"Waiting until {node} is connected to the other nodes.");
            await Task.Delay(PollInterval, terminal.Time, cancellation);
        }
    }

    private async Task<bool> WaitAsync(string node, CancellationToken cancellation)
    {
        var (shown, shownAt) = ("", 0L);
        while (true)
        {
            var seen = await SeenAsync(node, cancellation);
            if (seen is { Voter: true })
            {
                Report($"{node} has its vote: its new disk holds everything.");
                return true;
            }
            var progress = await ProgressAsync(node, seen?.Http, cancellation);
            // Numbers change all the time; whatever else is said is news.
            if (Words(progress) != Words(shown) || terminal.Time.GetElapsedTime(shownAt) > Pause)
            {
                if (progress != shown) Report(progress);
                (shown, shownAt) = (progress, terminal.Time.GetTimestamp());
            }
            await Task.Delay(PollInterval, terminal.Time, cancellation);
        }
    }

    /// <summary>What any of the servers says about the node; null if none answers.</summary>
    private async Task<NodeStatus?> SeenAsync(string node, CancellationToken cancellation)
    {
        foreach (var server in connection.Servers.Servers)
            if (await _nodes.StatusAsync(server, cancellation) is { } status && status.Node != node)
                return status.Nodes.FirstOrDefault(other => other.Node == node);
        return null;
    }

    private async Task<string> ProgressAsync(string node, string? http, CancellationToken cancellation)
    {
        if (http is null) return "No other node answers; waiting.";
        var scheme = connection.Servers.Servers[0].IsEncrypted ? "https" : "http";
        var status = await _nodes.StatusAsync(new(node, $"{scheme}://{http}"), cancellation);
        if (status is null) return $"{node} does not answer; it will continue where it left off once it is back.";
        if (status.Fill is { Records: > 0, RecordsLeft: > 0 and var left } fill)
            return $"{node} has copied {fill.Records:N0} records ({Screens.Size(fill.Bytes)}); about {left:N0} are left"
                + (fill.SecondsLeft is { } seconds ? $", {LiveTable.Duration(seconds)}." : ".");
        return status.Problem?.StartsWith("the new disk", StringComparison.Ordinal) == true
            ? $"Waiting: {status.Problem}."
            : $"{node} is connecting to the other nodes.";
    }

    private static string Words(string line) => string.Concat(line.Where(letter => !char.IsDigit(letter)));

    private void Report(string line)
    {
        if (!json) terminal.Out.WriteLine(line);
    }
}
