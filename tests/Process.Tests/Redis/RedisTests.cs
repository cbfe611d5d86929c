using System.Collections.Concurrent;
using System.Net.Sockets;
using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>The Redis ports of real nodes, while nodes are killed.</summary>
/// <remarks>docs/redis.md, What a reply promises.</remarks>
[Tier(2)]
public sealed class RedisTests(ITestOutputHelper output) : ClusterTest(output)
{
    /// <summary>Operations in the history of one key: the checker's time grows fast with them.</summary>
    private const int PerKey = 60;

    /// <summary>
    /// Each pair is a counter that is raised by one and read. The first is the store's own increment; the others are a
    /// read and a compare-and-set.
    /// </summary>
    private static readonly (string Raise, string Read)[] Counters =
        [("INCR {0}", "GET {0}"), ("APPEND {0} x", "STRLEN {0}"), ("RPUSH {0} x", "LLEN {0}")];

    private readonly ConcurrentDictionary<string, ConcurrentQueue<Operation>> _histories = new();
    private readonly ConcurrentQueue<long> _acknowledged = [];
    private long _now;
    private long _started;
    private volatile bool _isOver;

    /// <summary>The clients wait for it while a node starts, which then takes a fraction of the time.</summary>
    private volatile TaskCompletionSource? _load;

    [Fact]
    public Task Histories_are_linearizable_and_no_acknowledged_write_is_lost_when_a_node_is_killed() =>
        KillAsync(NewCluster(hasSilos: false), kills: 1);

    [LongFact]
    public Task The_same_holds_for_a_hundred_kills() => KillAsync(NewCluster(hasSilos: false), kills: 100);

    /// <summary>With silos a change is forwarded, so a node that lives may not know its outcome.</summary>
    [LongFact]
    public Task The_same_holds_with_silos() => KillAsync(NewCluster(membership: "quorum"), kills: 3);

    private async Task KillAsync(LocalCluster cluster, int kills)
    {
        string[] ports =
            [.. cluster.Nodes.Select(node => node.Environment["ORLEANSKV_REDIS"] = FreePorts.NextAddress())];
        await cluster.StartAsync();
        await NotifyAsync(cluster, ports[1]);
        var clients = Enumerable.Range(0, 6).Select(i => Task.Run(() => WorkAsync(ports, new(i)))).ToArray();
        try
        {
            for (var kill = 0; kill < kills; kill++)
            {
                await GoOnAsync(clients);
                await cluster.Nodes[kill % 3].KillAsync();
                await GoOnAsync(clients);
                _load = new(TaskCreationOptions.RunContinuationsAsynchronously);
                cluster.Nodes[kill % 3].Start();
                await cluster.JoinedAsync();
                _load.SetResult();
            }
        }
        finally
        {
            _isOver = true;
            _load?.TrySetResult();
        }
        await Task.WhenAll(clients).Soon();
        foreach (var (key, history) in _histories)
            Assert.True(Linearizability.Holds(history), $"{key}:\n{string.Join('\n', history)}");
        await VerifyAsync(ports[0]);
        var all = _histories.Values.SelectMany(history => history).ToArray();
        Print($"{kills} kills: {_acknowledged.Count} acknowledged writes are there; {all.Length} operations on"
            + $" {_histories.Count} counters are linearizable, {all.Count(one => one.IsOptional)} of them unknown");
    }

    /// <summary>A change over HTTP at one node reaches a subscriber at another.</summary>
    private static async Task NotifyAsync(LocalCluster cluster, string port)
    {
        using var subscriber = await RespClient.ConnectAsync(port);
        await Poll.UntilAsync(
            "it has subscribed", async () => (await subscriber.AskAsync("SUBSCRIBE __keyspace@0__:k"))[0] == '*');
        await Poll.UntilAsync("it is written", async () => (await cluster.A.Client.PutAsync("k", "1")).IsSuccess);
        Assert.Equal("*3 $7 message $16 __keyspace@0__:k $3 set", await subscriber.ReadAsync());
    }

    private async Task GoOnAsync(Task[] clients)
    {
        var enough = _acknowledged.Count + 50;
        await Poll.UntilAsync("writes go on", () => _acknowledged.Count >= enough || clients.Any(one => one.IsFaulted));
    }

    private async Task VerifyAsync(string port)
    {
        using var client = await RespClient.ConnectAsync(port);
        foreach (var numbers in _acknowledged.Chunk(100))
        {
            var (command, reply) = ("EXISTS " + string.Join(' ', numbers.Select(n => $"set/{n}")), "");
            await Poll.UntilAsync("a majority answers", async () => (reply = await client.AskAsync(command))[0] == ':');
            Assert.Equal($":{numbers.Length}", reply);
        }
    }

    private async Task WorkAsync(string[] ports, Random random)
    {
        while (!_isOver)
            try
            {
                using var client = await RespClient.ConnectAsync(ports[random.Next(ports.Length)]);
                for (var i = 0; i < 30 && !_isOver && await StepAsync(client, random); i++) continue;
            }
            catch (Exception e) when (e is SocketException or IOException)
            {
                // The node is down, and nothing was sent.
            }
    }

    /// <summary>One operation on a counter, and in the same pipeline a write of a new key.</summary>
    /// <returns>False if the connection is closed.</returns>
    private async Task<bool> StepAsync(RespClient client, Random random)
    {
        if (_load is { } load) await load.Task;
        var number = Interlocked.Increment(ref _started);
        var (key, counter) = ($"counter/{number / PerKey}", Counters[number / PerKey % Counters.Length]);
        var isRead = random.Next(3) == 0;
        var invoked = Interlocked.Increment(ref _now);
        var command = string.Format(isRead ? counter.Read : counter.Raise, key);
        await client.SendAsync($"{command}\r\nSET set/{number} v\r\n");
        var reply = await client.ReadAsync();
        if (OperationOf(reply, isRead, invoked, Interlocked.Increment(ref _now)) is { } operation)
            _histories.GetOrAdd(key, _ => []).Enqueue(operation);
        var written = await client.ReadAsync();
        if (written == "+OK") _acknowledged.Enqueue(number);
        return written != RespClient.Closed;
    }

    /// <summary>Replies have no revisions. A counter that only rises by one is its own.</summary>
    /// <returns>Null if it definitely had no effect and showed nothing.</returns>
    private static Operation? OperationOf(string reply, bool isRead, long invoked, long returned)
    {
        if (reply.StartsWith("-TRYAGAIN", StringComparison.Ordinal)) return null;
        if (reply == RespClient.Closed || reply.StartsWith("-UNKNOWN", StringComparison.Ordinal))
            return isRead ? null : new(OperationKind.Increment, invoked, long.MaxValue, Ending.Unknown, By: 1);
        var count = reply == "$-1" ? 0 : int.Parse(reply.Split(' ', ':')[^1]);
        var seen = count == 0 ? Ending.Absent : Ending.Found;
        return isRead
            ? new(OperationKind.Get, invoked, returned, seen, default, count, count)
            : new(OperationKind.Increment, invoked, returned, Ending.Committed, default, count, count, count == 1, 1);
    }
}
