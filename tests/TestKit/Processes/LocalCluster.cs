using System.Text.Json;

namespace OrleansKv.TestKit.Processes;

/// <summary>Nodes on this machine, by default three, with a folder and ports of their own.</summary>
public sealed class LocalCluster : IAsyncDisposable
{
    private static int _count;

    private readonly object? _timing;
    private readonly object? _limits;
    private readonly object? _membership;
    private readonly object? _disk;
    private readonly object? _tls;
    private readonly bool _insecure;

    /// <param name="timing">As the cluster file has it; null: the defaults.</param>
    /// <param name="limits">Likewise.</param>
    /// <param name="hasSilos">False: the cluster file says that there is no membership.</param>
    /// <param name="disk">
    /// Likewise. Null: a small reserve, half of which each node allocates once more, here often in memory.
    /// </param>
    /// <param name="tls">Likewise.</param>
    /// <param name="membership">By default a SQLite file in <see cref="Home"/>.</param>
    public LocalCluster(
        Surroundings? surroundings = null, object? timing = null, object? limits = null, bool hasSilos = true,
        object? membership = null, object? disk = null, object? tls = null, string names = "ABC")
    {
        // Other machines than this one are part of the test.
        (_tls, _insecure) = (tls, surroundings is not null);
        (_timing, _limits, _disk) = (timing, limits, disk);
        Home = Directory.CreateDirectory(
            Path.Combine(Reaper.Folder, $"{Interlocked.Increment(ref _count)}")).FullName;
        _membership = hasSilos ? membership ?? Sqlite(MembershipFile) : "none";
        Nodes = [.. names.Select(name => new Node($"{name}", Home, surroundings))];
        Config = WriteConfig("cluster.json", Nodes);
    }

    public string Home { get; }

    public string Config { get; }

    public string MembershipFile => Path.Combine(Home, "membership.db");

    public IReadOnlyList<Node> Nodes { get; }

    public Node A => Nodes[0];

    public Node B => Nodes[1];

    public Node C => Nodes[2];

    public string Log => string.Join('\n', Nodes.Select(node => node.Log));

    public async Task StartAsync()
    {
        foreach (var node in Nodes) node.Start();
        await JoinedAsync();
    }

    /// <summary>
    /// Every node is ready and reaches both others, so any one may fail. A node that has just started is ready
    /// earlier, before the others have reconnected to it.
    /// </summary>
    public async Task ReadyAsync()
    {
        await Task.WhenAll(Nodes.Select(node => node.ReadyAsync()));
        await Task.WhenAll(Nodes.SelectMany(AllBut, (node, peer) => Poll.UntilAsync(
            $"{node.Name} reaches {peer.Name}", async () => await StateAsync(node, peer) == "up", state: () => Log)));
    }

    /// <summary>As <see cref="ReadyAsync"/>, and all silos are up.</summary>
    public async Task JoinedAsync()
    {
        await Task.WhenAll(Nodes.Select(node => node.JoinedAsync()));
        await ReadyAsync();
    }

    /// <summary>Starts the only node that is down, and waits until another one may fail.</summary>
    public Task BringBackAsync(Node node)
    {
        node.Start();
        return ReadyAsync();
    }

    public Task KillAsync() => Task.WhenAll(Nodes.Select(node => node.KillAsync()));

    public IReadOnlyList<Node> AllBut(Node node) => [.. Nodes.Where(other => other != node)];

    /// <summary>The others know that this node is down. Until then they may forward a change to it.</summary>
    public Task NoticeLossAsync(Node lost) => Task.WhenAll(AllBut(lost).Select(node => Poll.UntilAsync(
        $"{node.Name} notices that {lost.Name} is down",
        async () => await StateAsync(node, lost) is not (null or "up"))));

    /// <returns>What a node says about a peer; null if it does not answer.</returns>
    private static async Task<string?> StateAsync(Node node, Node peer) =>
        await node.Client.GetAsync("/_/cluster") is { IsSuccess: true } answer
            ? answer.Json().GetProperty("nodes").EnumerateArray()
                .Single(other => other.GetProperty("node").GetString() == peer.Name).GetProperty("state").GetString()
            : null;

    /// <summary>This node has looked at everything the others stored up to a moment ago.</summary>
    /// <param name="underLoad">Then there is always something newer; else nothing is left to look at.</param>
    public Task CaughtUpAsync(Node node, bool underLoad = false)
    {
        var seen = "";
        return Poll.UntilAsync(
            $"{node.Name} has caught up",
            async () =>
            {
                var answer = await node.Client.GetAsync("/_/cluster");
                seen = $"{answer}";
                return answer.IsSuccess && answer.Json().GetProperty("nodes").EnumerateArray()
                    .All(other => IsCaughtUp(other) && (underLoad || Lag(other) <= Heartbeats));
            },
            state: () => seen);
    }

    /// <summary>Each of these nodes sees this many silos, as the share of the keys that it owns shows.</summary>
    /// <remarks>
    /// While no silo is active, all voters own keys, even before they are ready. So after all nodes have been started,
    /// wait for <see cref="JoinedAsync"/> first.
    /// </remarks>
    /// <returns>How long it took.</returns>
    public static Task<TimeSpan> SeeSilosAsync(int count, IReadOnlyList<Node> nodes) =>
        Poll.UntilAsync(
            $"{string.Join(", ", nodes.Select(node => node.Name))} see {count} silos",
            async () => (await Task.WhenAll(nodes.Select(OwnedShareAsync)))
                .All(share => Math.Abs(share - (1.0 / count)) < 0.05));

    /// <returns>NaN if the node does not answer, or runs without a silo.</returns>
    private static async Task<double> OwnedShareAsync(Node node)
    {
        var answer = await node.Client.GetAsync("/_/cluster");
        if (!answer.IsSuccess) return double.NaN;
        var owned = answer.Json().GetProperty("process").GetProperty("ownedShare");
        return owned.ValueKind == JsonValueKind.Number ? owned.GetDouble() : double.NaN;
    }

    public static object Sqlite(string path) =>
        new { invariant = "System.Data.SQLite", connectionString = $"Data Source={path}" };

    /// <param name="membership">Another one than this cluster's.</param>
    /// <returns>The file's path.</returns>
    public string WriteConfig(string file, IEnumerable<Node> nodes, object? membership = null) =>
        Write(file, nodes, membership ?? _membership);

    /// <returns>The path of a file that names the same nodes without silos.</returns>
    public string WriteBareConfig(string file) => Write(file, Nodes, "none");

    private string Write(string file, IEnumerable<Node> nodes, object? membership)
    {
        var path = Path.Combine(Home, file);
        File.WriteAllText(path, JsonSerializer.Serialize(new
        {
            nodes = nodes.ToDictionary(
                node => node.Name,
                node => new { http = node.Http, peer = node.Peer, silo = node.Silo, gateway = node.Gateway }),
            membership,
            timing = _timing ?? new { },
            limits = _limits ?? new { },
            disk = _disk ?? new { reserveMiB = 64 },
            tls = _tls,
            insecure = _insecure,
        }));
        return path;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var node in Nodes) await node.DisposeAsync();
        Directory.Delete(Home, recursive: true);
    }

    /// <summary>Silos with their membership in the store always write something: more than this is a lag.</summary>
    private long Heartbeats => _membership is "quorum" ? 20 : 0;

    private static long Lag(JsonElement node) =>
        node.GetProperty("lag") is { ValueKind: JsonValueKind.Number } lag ? lag.GetInt64() : long.MaxValue;

    private static bool IsCaughtUp(JsonElement node) =>
        node.GetProperty("caughtUp").ValueKind == JsonValueKind.True;
}
