using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Editing;
using OrleansKv.Cli.Http;

namespace OrleansKv.Cli.Local;

/// <summary>'server start|stop|kill|status|run', for one node or all.</summary>
internal sealed class ServerCommands(Terminal terminal, Home home, bool json)
{
    public async Task<int> StartAsync(string? name, CancellationToken cancellation)
    {
        home.RefuseIfService();
        using var cluster = OpenToStart();
        var nodes = await ChooseAsync(cluster, name, "start", cancellation);
        using var held = home.Lock();
        var program = NodeLauncher.Of(terminal, home);
        HomeRestore.Prepare(terminal, home, cluster.Names, backup: null);
        var started = new List<Started>();
        foreach (var node in nodes) started.Add(await cluster.StartAsync(node, program, cancellation));
        var codes = await Task.WhenAll(started.Select(s => ReportStartAsync(cluster, s, cancellation)));
        return codes.Max();
    }

    public async Task<int> StopAsync(string? name, CancellationToken cancellation)
    {
        using var cluster = Open();
        var nodes = await ChooseAsync(cluster, name, "stop", cancellation);
        using var held = home.Lock();
        await Task.WhenAll(nodes.Select(n => Stopping.StopAsync(terminal, cluster, n, json)));
        return ExitCode.Ok;
    }

    public async Task<int> KillAsync(string? name, CancellationToken cancellation)
    {
        using var cluster = Open();
        var nodes = await ChooseAsync(cluster, name, "kill", cancellation);
        using var held = home.Lock();
        await Task.WhenAll(nodes.Select(n => Stopping.KillAsync(terminal, cluster, n, json)));
        return ExitCode.Ok;
    }

    /// <summary>'server' alone on a terminal: shows the nodes live until the user quits.</summary>
    public async Task<int> LiveAsync(CancellationToken cancellation)
    {
        if (json || !terminal.HasScreen) return await StatusAsync(null, cancellation);
        using var cluster = Open();
        var samplers = cluster.Names.Select(name => new NodeSampler(
            name, stop => cluster.ReportAsync(name, stop), terminal.Time));
        return await new LiveNodes(terminal, [.. samplers], new(terminal, home, cluster)).RunAsync(cancellation);
    }

    /// <param name="wait">Whether to wait first until the nodes are ready and have caught up.</param>
    public async Task<int> StatusAsync(string? name, CancellationToken cancellation, bool wait = false)
    {
        using var cluster = Open();
        var nodes = name is null
            ? cluster.Names
            : await ChooseAsync(cluster, name, "show", cancellation);
        if (wait) await WaitAsync(cluster.CatchingUp, nodes, cancellation);
        var reports = await Task.WhenAll(nodes.Select(n => cluster.ReportAsync(n, cancellation)));
        return Show(terminal, reports, json);
    }

    /// <summary>'top': shows servers anywhere live, until the user quits.</summary>
    public async Task<int> TopAsync(IReadOnlyList<Server> servers, CancellationToken cancellation)
    {
        using var nodes = new NodeClient(terminal.Time, home.Access);
        if (json || !terminal.HasScreen)
        {
            var reports = await Task.WhenAll(servers.Select(server => ReportAsync(nodes, server, cancellation)));
            var code = Show(terminal, reports, json);
            foreach (var line in json ? [] : Screens.BusyKeys(reports)) terminal.Out.WriteLine(line);
            return code;
        }
        var samplers = servers.Select(server => new NodeSampler(
            server.Name, stop => ReportAsync(nodes, server, stop), terminal.Time));
        return await new LiveNodes(terminal, [.. samplers]).RunAsync(cancellation);
    }

    /// <summary>Shows the status of servers that may be remote, without consulting local pid files.</summary>
    /// <inheritdoc cref="StatusAsync"/>
    public async Task<int> StatusOfAsync(
        IReadOnlyList<Server> servers, CancellationToken cancellation, bool wait = false)
    {
        using var nodes = new NodeClient(terminal.Time, home.Access);
        Server Named(string name) => servers.First(server => server.Name == name);
        var catchingUp = new CatchingUp(terminal.Time, (name, token) => nodes.StatusAsync(Named(name), token))
        {
            IsConverting = async (name, token) => (await nodes.AnswerAsync(Named(name), token)).Conversion is not null,
        };
        if (wait) await WaitAsync(catchingUp, servers.Select(server => server.Name), cancellation);
        var reports = await Task.WhenAll(servers.Select(server => ReportAsync(nodes, server, cancellation)));
        return Show(terminal, reports, json);
    }

    private static async Task<NodeReport> ReportAsync(NodeClient nodes, Server server, CancellationToken cancellation)
    {
        var answer = await nodes.AnswerAsync(server, cancellation);
        return new(
            answer.Status?.Node ?? server.Name, server.Address, answer.Status?.Process?.Pid, null, answer.Status,
            answer.Silence);
    }

    /// <exception cref="CliException">A node makes no progress.</exception>
    private static async Task WaitAsync(
        CatchingUp catchingUp, IEnumerable<string> nodes, CancellationToken cancellation)
    {
        foreach (var node in await catchingUp.MembersAsync([.. nodes], cancellation))
            if (await catchingUp.WaitAsync(node, cancellation) is { } problem)
                throw new CliException(ExitCode.NotReady, $"{problem}.");
    }

    private static int Show(Terminal terminal, IReadOnlyList<NodeReport> reports, bool json)
    {
        Screens.Status(terminal, reports, json);
        return reports.Any(r => r.Status is { Ready: true }) ? ExitCode.Ok : ExitCode.Unavailable;
    }

    /// <summary>Runs a node in the foreground, for containers and service managers.</summary>
    public async Task<int> RunAsync(string name, CancellationToken cancellation)
    {
        home.RefuseIfService();
        using var cluster = OpenToStart();
        if (await ChooseAsync(cluster, name, "run", cancellation) is not [var node])
            throw CliException.Usage($"'server run' runs one node: name one of {string.Join(", ", cluster.Names)}.");
        if (cluster.Pid(node) is { } pid) throw CliException.Usage($"{node} is already running (pid {pid}).");
        HomeRestore.Prepare(terminal, home, cluster.Names, backup: null);
        return await NodeLauncher.Of(terminal, home).RunAsync(node, cancellation);
    }

    public async Task<int> DownAsync()
    {
        using var cluster = Open();
        await Stopping.StopAllAsync(terminal, cluster, json);
        return ExitCode.Ok;
    }

    private LocalCluster Open() => new(home, home.Cluster(), terminal.Time);

    /// <summary>
    /// Opens the local cluster for starting nodes. Unless KV_HOME is set, a missing cluster file is created with the
    /// defaults.
    /// </summary>
    private LocalCluster OpenToStart()
    {
        home.Cluster(); // a home that the user has named must have one
        return new(home, home.MakeCluster(null, isFree: ThisMachine.IsFree), terminal.Time);
    }

    private async Task<IReadOnlyList<string>> ChooseAsync(
        LocalCluster cluster, string? name, string verb, CancellationToken cancellation)
    {
        var known = string.Join(", ", cluster.Names);
        if (name is null && !terminal.Interactive)
            throw CliException.Usage($"Name the node to {verb}: {known} or all.");
        name ??= await terminal.AskAsync(
            $"Which node to {verb}: {known} or all?", cluster.Names[0], cancellation);
        if (name.Equals("all", StringComparison.OrdinalIgnoreCase)) return cluster.Names;
        var found = ServerNames.Find([.. cluster.Names.Select(cluster.Server)], name);
        if (found is null) throw CliException.Usage($"There is no node '{name}': use {known} or all.");
        return [found.Name];
    }

    private async Task<int> ReportStartAsync(
        LocalCluster cluster, Started node, CancellationToken cancellation)
    {
        // A single node of a stopped cluster never becomes ready.
        var hasMajority = cluster.Names.Count(name => cluster.Pid(name) is not null) > cluster.Names.Count / 2;
        var maxWait = TimeSpan.FromSeconds(hasMajority ? 20 : 5);
        var problem = node.Fresh ? await cluster.WaitReadyAsync(node, maxWait, cancellation, terminal.Error) : null;
        new StartReport(terminal, cluster, json).Report(node, problem);
        return problem switch
        {
            null => ExitCode.Ok,
            { Running: true } => ExitCode.NotReady,
            _ => ExitCode.Usage,
        };
    }
}
