namespace OrleansKv.Processes;

/// <summary>A home whose nodes kv starts and stops, with a client for each letter that they may get.</summary>
internal sealed class OwnCluster : IAsyncDisposable
{
    private readonly Dictionary<char, Node> _nodes = [];

    public OwnCluster() => Directory.CreateDirectory(Home);

    public CommandLine Kv { get; } = new();

    public int BasePort { get; } = FreePorts.NextCluster();

    public string Home => Kv.Home;

    public string File => Path.Combine(Home, "cluster.json");

    /// <summary>For the report of a test.</summary>
    public string Log => string.Join('\n', Directory.GetFiles(Home, "*.log").Order().SelectMany(log =>
        System.IO.File.ReadLines(log).TakeLast(60).Prepend($"--- {Path.GetFileName(log)}")));

    /// <summary>Only its addresses and its client can be used.</summary>
    public Node this[char name] =>
        _nodes.TryGetValue(name, out var node) ? node : _nodes[name] = new($"{name}", Home, new Ports(BasePort));

    public Node[] Nodes(string names) => [.. names.Select(name => this[name])];

    /// <summary>Runs kv, which may start nodes, and waits for a change of nodes.</summary>
    public async Task<ProgramRun> RunAsync(string words)
    {
        var run = await ReleasedProgram.Today.TryKvAsync(Home, words);
        CommandLine.Watch(Home);
        return run;
    }

    public async Task<string> OkAsync(string words)
    {
        var run = await RunAsync(words);
        Assert.True(run.Code == 0, $"kv {words} ended with {run}");
        return run.Output;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values) await node.DisposeAsync();
        await Kv.RunAsync("server kill all");
        Directory.Delete(Home, recursive: true);
    }

    private sealed class Ports(int basePort) : Surroundings
    {
        private int _given;

        public override string NextAddress(string node) => $"127.0.0.1:{basePort + node[0] - 'A' + (100 * _given++)}";
    }
}
