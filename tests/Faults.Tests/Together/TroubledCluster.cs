using System.Diagnostics;
using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Faults.Network;

namespace OrleansKv.Faults.Together;

/// <summary>Three voters and a spare host, and the faults that hit one of the voters at a time.</summary>
internal sealed class TroubledCluster : IAsyncDisposable
{
    private static readonly string[] Budgets = ["budget_size", "budget_slots", "queue_length", "snapshots", "watchers"];

    private readonly TestNetwork _network;
    private readonly LocalCluster _cluster;
    private readonly Node[] _all;
    private readonly Random _random;
    private volatile Node[] _voters;

    public TroubledCluster(int seed)
    {
        (_random, _network) = (new(seed), new(seed, nodes: 4));
        _cluster = new(_network, membership: "quorum");
        _voters = [.. _cluster.Nodes];
        _all = [.. _voters, new(TestNetwork.Spare, _cluster.Home, _network)];
        Folder = Directory.CreateDirectory(Path.Combine(_cluster.Home, "operator")).FullName;
    }

    /// <summary>For the files of kv.</summary>
    public string Folder { get; }

    public string Log => string.Join('\n', _all.Select(node => node.Log));

    public Task StartAsync() => _cluster.StartAsync();

    /// <summary>It has the default options, except that it connects from the host of the clients.</summary>
    public HttpKeyValueClient NewClient(string? application = null) => new(new()
    {
        Nodes = { _cluster.A.Http, _cluster.B.Http, _cluster.C.Http },
        Application = application,
        LearnNodes = true,
        CreateHandler = () => new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectTimeout = TimeSpan.FromSeconds(2),
            ConnectCallback = (context, cancellation) => NodeClient.ConnectAsync(_network, context, cancellation),
        },
    });

    public RemoteOrleansClient NewOrleansClient() =>
        new(_voters.Select(node => node.Gateway), start => _network.AtClients(() => Process.Start(start)));

    public Task<ProgramRun> KvAsync(string words)
    {
        _cluster.WriteConfig(Path.Combine(Folder, "cluster.json"), _voters);
        return _network.AtClients(() => KvCommand.RunAsync(Folder, words));
    }

    /// <summary>Every kind of fault, in random order. Each ends when all voters have recovered.</summary>
    public IEnumerable<(string Name, Func<Task> RunAsync)> Round()
    {
        (string, Func<Node, double, Task>)[] faults =
        [
            ("pause", PauseAsync), ("pause", PauseAsync), ("kill", KillAsync), ("exchange", ExchangeAsync),
            ("cut from its peers", (node, seconds) => CutAsync(node, "ABCD", seconds)),
            ("cut from everything", (node, seconds) => CutAsync(node, $"ABCD{TestNetwork.Clients}", seconds)),
        ];
        _random.Shuffle(faults);
        foreach (var (name, inject) in faults)
        {
            var (victim, seconds) = (_voters[_random.Next(_voters.Length)], 0.5 + (7.5 * _random.NextDouble()));
            yield return ($"{victim.Name}: {name}, {seconds:0.0} s", () => RecoverAfterAsync(inject(victim, seconds)));
        }
    }

    /// <summary>No node holds a budget, slot, turn, snapshot or watch.</summary>
    public async Task IdleAsync()
    {
        foreach (var node in _voters)
        {
            string[] held = [];
            await Poll.UntilAsync($"{node.Name} holds nothing", async () =>
            {
                var lines = (await node.Client.GetAsync("/_/metrics")).MustBe(200).Body.Split('\n');
                held = [.. Budgets.SelectMany(name => lines
                    .Where(line => line.StartsWith($"orleanskv_{name}", StringComparison.Ordinal))
                    .DefaultIfEmpty($"{name} missing")
                    .Where(line => line.Split(' ')[1] != "0"))];
                return held.Length == 0;
            }, state: () => string.Join('\n', held));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _all[^1].DisposeAsync();
        await _cluster.DisposeAsync();
        _network.Dispose();
    }

    private static async Task PauseAsync(Node node, double seconds)
    {
        node.Pause();
        await Callers.HoldAsync(seconds);
        node.Resume();
    }

    private static async Task KillAsync(Node node, double seconds)
    {
        await node.KillAsync();
        await Callers.HoldAsync(seconds);
        node.Start();
    }

    private async Task CutAsync(Node node, string hosts, double seconds)
    {
        foreach (var host in hosts) _network.Between(node.Name, $"{host}", Wire.Cut);
        await Callers.HoldAsync(seconds);
        _network.Heal();
    }

    /// <param name="seconds">How long the removed node keeps running.</param>
    private async Task ExchangeAsync(Node old, double seconds)
    {
        Node[] next = [.. _all.Where(node => node != old)];
        var (spare, asked) = (_all.Except(_voters).Single(), _voters.First(node => node != old).Client);
        _cluster.WriteConfig("cluster.json", _all);
        spare.Start();
        Answer? answer = null;
        await Poll.UntilAsync($"{spare.Name} takes the place of {old.Name}", async () =>
        {
            var status = (await asked.GetAsync("/_/cluster")).MustBe(200).Json();
            if (status.GetProperty("change").ValueKind != JsonValueKind.Null) return false;
            if (status.GetProperty("voters").EnumerateArray().Any(voter => voter.ValueEquals(spare.Name))) return true;
            answer = await asked.ChangeNodesAsync($"add={spare.Name}&remove={old.Name}");
            return false;
        }, 2 * Poll.Patience, () => $"{answer}");
        _cluster.WriteConfig("cluster.json", _voters = next);
        await Callers.HoldAsync(seconds);
        await old.KillAsync();
        Directory.Delete(old.Data, recursive: true);
    }

    private async Task RecoverAfterAsync(Task fault)
    {
        await fault;
        foreach (var node in _voters) await node.JoinedAsync();
        foreach (var node in _voters) await _cluster.CaughtUpAsync(node, underLoad: true);
    }
}
