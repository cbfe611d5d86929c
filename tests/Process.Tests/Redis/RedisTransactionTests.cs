using System.Collections.Concurrent;
using System.Net.Sockets;
using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>What the Redis ports of real nodes promise across keys and across nodes.</summary>
/// <remarks>docs/redis.md.</remarks>
[Tier(2)]
public sealed class RedisTransactionTests(ITestOutputHelper output) : ClusterTest(output)
{
    private static readonly string[] Lists = ["a", "b", "c", "d"];

    private readonly ConcurrentQueue<Transcribed> _history = [];
    private string[] _ports = [];
    private long _now;
    private long _committed;
    private volatile bool _isOver;

    /// <summary>The clients wait for it while a node starts, which then takes a fraction of the time.</summary>
    private volatile TaskCompletionSource? _load;

    [Fact]
    public async Task Order_messages_and_failover_hold_and_transactions_are_serializable_when_a_node_is_killed()
    {
        var cluster = await StartAsync(NewCluster(hasSilos: false, timing: DefaultTiming));
        await KeepsOrderAsync();
        await WatchesAbsentKeysAsync();
        await OverwritesLargeValuesAtomicallyAsync();
        await PublishesAsync(cluster);
        await KillAsync(cluster, kills: 1);
    }

    [LongFact]
    public async Task The_same_holds_for_thirty_kills() =>
        await KillAsync(await StartAsync(NewCluster(hasSilos: false, timing: DefaultTiming)), kills: 30);

    [LongFact]
    public async Task The_same_holds_with_silos() =>
        await KillAsync(await StartAsync(NewCluster(membership: "quorum", timing: DefaultTiming)), kills: 3);

    [LongFact]
    public async Task Endless_scripts_do_not_end_a_node_with_little_memory()
    {
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        cluster.A.Environment["DOTNET_GCHeapHardLimit"] = "10000000"; // hexadecimal: 256 MiB
        await StartAsync(cluster);
        string[] scripts =
        [
            "while true do end", "local s = 'x' while true do s = s .. s end", "local function f() pcall(f) end f()",
            "local t = {} for i = 1, 1e9 do t[i] = {} end", "local t = {} for i = 1, 1e9 do t[i] = ('x'):rep(1e6) end",
        ];
        await Task.WhenAll(Enumerable.Range(0, 30).Select(async i =>
        {
            using var client = await RespClient.ConnectAsync(_ports[0]);
            for (var round = 0; round < 5; round++)
                Assert.Matches(
                    "^-(ERR the script|TRYAGAIN)",
                    await client.AskAsync($"EVAL \"redis.call('set', KEYS[1], 1) {scripts[i % 5]}\" 1 k{i}"));
        }));
        using var after = await RespClient.ConnectAsync(_ports[0]);
        Assert.Equal(":0 | +OK", await after.AskAsync("DBSIZE", "SET k v"));
    }

    private async Task<LocalCluster> StartAsync(LocalCluster cluster)
    {
        _ports = [.. cluster.Nodes.Select(node => node.Environment["ORLEANSKV_REDIS"] = FreePorts.NextAddress())];
        await cluster.StartAsync();
        using var client = await RespClient.ConnectAsync(_ports[0]);
        await Poll.UntilAsync(
            "it has transactions", async () => await client.AskAsync("RENAME x y") == "-ERR no such key");
        return cluster;
    }

    /// <summary>The reader's two commands are a pipeline as well.</summary>
    private async Task KeepsOrderAsync()
    {
        using var writer = await RespClient.ConnectAsync(_ports[0]);
        using var reader = await RespClient.ConnectAsync(_ports[1]);
        for (var round = 0; round < 5; round++)
        {
            var (counter, done, seen) = ($"n{round}", $"done{round}", "");
            var written = writer.AskAsync([.. Enumerable.Repeat($"INCR {counter}", 100), $"SET {done} 1"]);
            while (!written.IsCompleted && !seen.StartsWith("$1 1 | $", StringComparison.Ordinal))
                seen = await reader.AskAsync($"GET {done}", $"GET {counter}", "GET other");
            // On a busy machine a command may end as not carried out.
            if (!(await written).Contains('-') && seen.StartsWith("$1 1 | $", StringComparison.Ordinal))
                Assert.StartsWith("$1 1 | $3 100 ", seen);
        }
    }

    /// <summary>Needs real nodes: an absent key is deleted, by a compare-and-set and by a transaction.</summary>
    private async Task WatchesAbsentKeysAsync()
    {
        using var watcher = await RespClient.ConnectAsync(_ports[0]);
        using var writer = await RespClient.ConnectAsync(_ports[1]);
        foreach (var (key, read) in new[] { ("w1", "w1"), ("w1", "w2"), ("w2", "w1"), ("w2", "w2") })
        {
            await watcher.AskAsync($"WATCH {key}");
            await Poll.UntilAsync("it has existed", async () =>
                (await writer.AskAsync($"SET {key} 1", $"GET {read}", $"DEL {key}")).EndsWith(":1"));
            Assert.NotEqual("+OK | *0", await watcher.AskAsync("MULTI", "EXEC"));
        }
    }

    /// <summary>The old values are more than one reply may hold.</summary>
    private async Task OverwritesLargeValuesAtomicallyAsync()
    {
        using var client = await RespClient.ConnectAsync(_ports[0]);
        string[] keys = [.. Enumerable.Range(0, 15).Select(i => $"large{i}")];
        string[][] writes =
            [["MULTI", .. keys.Select(key => $"SET {key} 1"), "EXEC"], [$"DEL {string.Join(' ', keys)}"]];
        foreach (var commands in writes)
        {
            foreach (var key in keys) await SucceedAsync($"SETRANGE {key} 999999 x");
            await SucceedAsync(commands);
        }

        Task SucceedAsync(params string[] commands) =>
            Poll.UntilAsync($"{commands[0]} succeeds", async () => !(await client.AskAsync(commands)).Contains('-'));
    }

    private async Task PublishesAsync(LocalCluster cluster)
    {
        using var client = await RespClient.ConnectAsync(_ports[0]);
        using var subscriber = await RespClient.ConnectAsync(_ports[2]);
        await subscriber.AskAsync("SUBSCRIBE news");
        await Poll.UntilAsync("it is counted", async () => await client.AskAsync("PUBLISH news hello") == ":1");
        Assert.Equal("*3 $7 message $4 news $5 hello", await subscriber.ReadAsync());

        await client.AskAsync("XADD s * a 1");
        Assert.Contains("\"refusedRedisCommands\":{\"XADD\":1}", (await cluster.A.Client.GetAsync("/_/cluster")).Body);
        Assert.Contains(
            "redis_refused_total{command=\"XADD\"} 1", (await cluster.A.Client.GetAsync("/_/metrics")).Body);

        using var listener = await RespClient.ConnectAsync(_ports[0]);
        await listener.AskAsync("SUBSCRIBE +switch-master");
        var named = 0;
        await Poll.UntilAsync("it names another node", async () =>
        {
            var reply = await client.AskAsync("SENTINEL GET-MASTER-ADDR-BY-NAME orleanskv");
            return (named = Array.FindIndex(_ports, port => reply.EndsWith(port.Split(':')[1]))) > 0;
        });
        cluster.Nodes[named].Pause();
        while (!(await listener.ReadAsync()).Contains($"orleanskv {_ports[named].Replace(':', ' ')} ")) continue;
        cluster.Nodes[named].Resume();
    }

    private async Task KillAsync(LocalCluster cluster, int kills)
    {
        var clients = Enumerable.Range(0, 6).Select(i => Task.Run(() => WorkAsync(new(i)))).ToArray();
        try
        {
            for (var kill = 0; kill < kills; kill++)
            {
                await ProgressAsync(clients);
                await cluster.Nodes[kill % 3].KillAsync();
                await ProgressAsync(clients);
                _load = new(TaskCreationOptions.RunContinuationsAsynchronously);
                cluster.Nodes[kill % 3].Start();
                await cluster.JoinedAsync();
                _load.SetResult();
            }
            await ProgressAsync(clients);
        }
        finally
        {
            _isOver = true;
            _load?.TrySetResult();
        }
        await Task.WhenAll(clients).Soon();
        var (holds, unexplained) = Serializability.Check(_history);
        Assert.True(holds, $"{unexplained}");
        Print($"{kills} kills: {_history.Count} transactions, {_history.Count(one => one.IsOptional)} of them unknown");
    }

    private async Task ProgressAsync(Task[] clients)
    {
        var enough = Interlocked.Read(ref _committed) + 50;
        await Poll.UntilAsync("transactions commit", () =>
            Interlocked.Read(ref _committed) >= enough || clients.Any(one => one.IsFaulted));
    }

    private async Task WorkAsync(Random random)
    {
        while (!_isOver)
            try
            {
                using var client = await RespClient.ConnectAsync(_ports[random.Next(_ports.Length)]);
                for (var i = 0; i < 30 && !_isOver && await TransactAsync(client, random); i++) continue;
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                // The node is down.
            }
    }

    /// <summary>Reads some lists, and replaces the element of some of these by one that is never used again.</summary>
    /// <returns>False if the connection is closed.</returns>
    private async Task<bool> TransactAsync(RespClient client, Random random)
    {
        if (_load is { } load) await load.Task;
        var request = new Transcribed(Interlocked.Increment(ref _now));
        string[] read = [.. random.GetItems(Lists, 3).Distinct()];
        foreach (var list in read.Take(random.Next(3))) request.Writes[list] = $"{request.Invoked}";
        string[] lines =
        [
            "MULTI", .. read.Select(list => $"LINDEX {list} 0"),
            .. request.Writes.SelectMany(write => new[] { $"RPOP {write.Key}", $"RPUSH {write.Key} {write.Value}" }),
            "EXEC",
        ];
        var reply = (await client.AskAsync(lines)).Split(" | ")[^1];
        if (reply.StartsWith("-TRYAGAIN", StringComparison.Ordinal)) return true;
        if (reply != RespClient.Closed && !reply.StartsWith("-UNKNOWN", StringComparison.Ordinal))
        {
            request.Returned = Interlocked.Increment(ref _now);
            var words = new Queue<string>(reply.Split(' '));
            Assert.Equal($"*{lines.Length - 2}", words.Dequeue());
            foreach (var list in read) request.Reads[list] = words.Dequeue() == "$-1" ? null : words.Dequeue();
            Interlocked.Increment(ref _committed);
        }
        _history.Enqueue(request);
        return reply != RespClient.Closed;
    }
}
