using System.Collections.Concurrent;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>The clients of a healthy node do not see another node die.</summary>
/// <remarks>
/// See docs/internals/protocol/owners.md, Dispatches. No call may miss the default deadline, so the tests run alone.
/// </remarks>
[Tier(2), Collection(WholeMachineCollection.Name)]
public sealed class FailoverTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Clients = 50;

    /// <summary>Half of all increments go to these, so an entry's 16 ids last only for moments.</summary>
    private const int BusyKeys = 3;

    private readonly ConcurrentDictionary<string, ConcurrentQueue<long>> _sums = new();
    private readonly ConcurrentQueue<string> _failures = [];
    private int _acknowledged;

    [Fact]
    public Task Every_increment_at_the_other_nodes_is_answered_and_counted_once() => RunAsync(1, KillAsync);

    [LongFact]
    public Task The_same_holds_for_a_hundred_kills() => RunAsync(100, KillAsync);

    [LongFact]
    public Task The_same_holds_while_a_node_is_paused_or_stopped_and_when_it_returns() =>
        RunAsync(6, async (victim, progress) =>
        {
            victim.Pause();
            await progress();
            victim.Resume();
            await progress();
            await victim.TerminateAsync();
            await progress();
            await StartAsync(victim);
            await progress();
        });

    private static async Task KillAsync(Node victim, Func<Task> progress)
    {
        await victim.KillAsync();
        await progress();
    }

    /// <param name="fault">Gets a node, and a way to wait until the clients of the others have made progress.</param>
    private async Task RunAsync(int turns, Func<Node, Func<Task>, Task> fault)
    {
        var cluster = NewCluster(membership: "quorum", timing: DefaultTiming);
        foreach (var node in cluster.Nodes) node.Environment["ORLEANSKV_REDIS"] = FreePorts.NextAddress();
        await cluster.StartAsync();
        foreach (var node in cluster.Nodes)
            await Poll.UntilAsync($"{node.Name} is at level 3", async () =>
                (await node.Client.GetAsync("/_/cluster")).Json().GetProperty("featureLevel").GetInt32() >= 3);
        // A failure ends the run, because only the logs of a node's last starts are printed.
        for (var turn = 0; turn < turns && _failures.IsEmpty; turn++)
        {
            await Task.WhenAll(cluster.Nodes.Where(node => !node.IsRunning).Select(StartAsync));
            await LocalCluster.SeeSilosAsync(3, cluster.Nodes);
            await UnderLoadAsync(cluster, turn, fault);
        }
        Print($"{_acknowledged} increments of {_sums.Count} keys, {_failures.Count} other answers");
        foreach (var failure in _failures) Print(failure);
        Assert.Empty(_failures);
        // Each sum was returned once and none was skipped; the last read shows an increment that came later.
        foreach (var (key, sums) in _sums)
            Assert.Equal(Enumerable.Range(1, sums.Count).Select(n => (long)n), sums.Order());
        using var reader = await RespClient.ConnectAsync(RedisOf(cluster.Nodes[turns % 3]));
        foreach (var some in _sums.Chunk(100))
            Assert.Equal(
                string.Join(" | ", some.Select(key => $":{key.Value.Count}")),
                await reader.AskAsync([.. some.Select(key => $"INCRBY {key.Key} 0")]));
    }

    private static Task StartAsync(Node node)
    {
        node.Start();
        return node.JoinedAsync();
    }

    private async Task UnderLoadAsync(LocalCluster cluster, int turn, Func<Node, Func<Task>, Task> fault)
    {
        using var stop = new CancellationTokenSource();
        var victim = cluster.Nodes[turn % 3];
        var others = cluster.AllBut(victim);
        var clients = Task.WhenAll(Enumerable.Range(0, Clients).Select(i => Task.Run(
            () => WorkAsync(others[i % 2], overRedis: i % 4 < 2, turn, new((turn * Clients) + i), stop.Token))));
        try
        {
            await ProgressAsync(clients);
            await fault(victim, () => ProgressAsync(clients));
        }
        finally
        {
            await stop.CancelAsync();
        }
        await clients.Soon();
    }

    private Task<TimeSpan> ProgressAsync(Task clients)
    {
        var enough = Volatile.Read(ref _acknowledged) + (10 * Clients);
        return Poll.UntilAsync("the clients make progress", () => _acknowledged >= enough || clients.IsCompleted);
    }

    /// <param name="turn">The busy keys differ from turn to turn, so that every node owns some of them.</param>
    private async Task WorkAsync(Node node, bool overRedis, int turn, Random random, CancellationToken stop)
    {
        using var redis = overRedis ? await RespClient.ConnectAsync(RedisOf(node)) : null;
        while (!stop.IsCancellationRequested)
        {
            var key = random.Next(2) == 0 ? $"busy/{turn}/{random.Next(BusyKeys)}" : $"many/{random.Next(2000)}";
            var sent = DateTime.UtcNow;
            var answer = redis is null ? await PostAsync(node, key) : await redis.AskAsync($"INCR {key}");
            if (long.TryParse(answer.TrimStart(':'), out var sum))
            {
                _sums.GetOrAdd(key, _ => []).Enqueue(sum);
                Interlocked.Increment(ref _acknowledged);
            }
            else _failures.Enqueue($"turn {turn}, {key} sent to {node.Name} at {sent:HH:mm:ss.fff}: {answer}");
        }
    }

    private static async Task<string> PostAsync(Node node, string key)
    {
        var answer = await node.Client.IncrementAsync(key, Guid.NewGuid());
        return answer.IsSuccess ? answer.Value() : $"{answer}";
    }

    private static string RedisOf(Node node) => node.Environment["ORLEANSKV_REDIS"];
}
