using System.Diagnostics;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>
/// High limits against as much as a machine can send: a node stays below one and a half times its memory at rest
/// plus the budgets of docs/sizing.md, and all health checks are answered.
/// </summary>
[Collection(WholeMachineCollection.Name)]
public sealed class LongOverloadTests(SharedCluster shared, ITestOutputHelper output)
    : ClusterTest(output), IClassFixture<SharedCluster>
{
    private const long MiB = 1024 * 1024;

    [LongFact]
    public async Task A_thousand_watchers_that_never_read()
    {
        // The watchers fill the limit, so room for as many new ones shows that the node has disconnected them all.
        var node = await InContainerAsync(heap: 448 * MiB, limits: new { maxWatchers = 1000 });
        await Attack.StoreLargeValuesAsync(node, count: 50);
        await using var memory = await MemoryWatch.StartAsync(node);
        var stalled = await Attack.ManyAsync(1000, () => RudeClient.WatchAsync(node.Http));
        var gone = await Attack.UntilRoomAsync(node, stalled.Length);
        foreach (var client in stalled) client.Dispose();
        Print($"all of them were gone after {gone.TotalSeconds:0} s");
        Check(memory, budget: 448 * MiB);
        Assert.DoesNotContain(nameof(OutOfMemoryException), node.Log);
    }

    [LongFact]
    public async Task Ten_thousand_idle_connections()
    {
        // Exceeding the default limit would take more open files than many machines allow.
        var cluster = NewCluster(limits: new { maxConnections = 10_000 }, timing: DefaultTiming);
        await cluster.StartAsync();
        var node = cluster.A;
        await using var memory = await MemoryWatch.StartAsync(node);
        var idle = await Attack.ManyAsync(10_500, () => RudeClient.StartAsync(node.Http, ""));
        await memory.HoldAsync(TimeSpan.FromSeconds(10));
        foreach (var client in idle) client.Dispose();
        Check(memory, budget: 160 * MiB);
    }

    [LongFact]
    public async Task Garbage_on_every_port()
    {
        var node = (await WholeAsync(shared)).A;
        byte[] put = [.. "PUT /k HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nfffffff\r\n"u8];
        (string Port, string Address, byte[] Begin)[] targets =
        [
            ("HTTP", node.Http, []), ("a body", node.Http, put), ("peer", node.Peer, []),
            ("a stream", node.Peer, PeerOpening.Bytes), ("silo", node.Silo, []), ("gateway", node.Gateway, []),
        ];
        foreach (var (port, address, begin) in targets)
        {
            await using var memory = await MemoryWatch.StartAsync(node);
            var rate = await Attack.SendGarbageAsync(address, 200, TimeSpan.FromSeconds(10), begin);
            Print($"{port}: {rate:0} MB/s");
            Check(memory, budget: 256 * MiB);
        }
    }

    [LongFact]
    public async Task More_clients_with_large_values_than_the_budget_of_requests_allows()
    {
        var node = await InContainerAsync(heap: 768 * MiB);
        await using var memory = await MemoryWatch.StartAsync(node);
        foreach (var clients in new[] { 8, 128, 8, 128, 128 })
        {
            var rate = await RateAsync(node, clients);
            Print($"{rate:0.0} a second by {clients} clients");
            Assert.True(rate > 0, $"none of {clients} clients was served");
        }
        Check(memory, budget: 768 * MiB);
        Assert.DoesNotContain(nameof(OutOfMemoryException), node.Log);
    }

    /// <summary>Without a limit, the caches and the uncollected large values depend on the machine.</summary>
    private async Task<Node> InContainerAsync(long heap, object? limits = null)
    {
        var cluster = NewCluster(limits: limits, timing: DefaultTiming);
        cluster.A.Environment["DOTNET_GCHeapHardLimit"] = $"{heap:X}";
        await cluster.StartAsync();
        return cluster.A;
    }

    private static async Task<double> RateAsync(Node node, int clients)
    {
        var (start, time, done) = (Stopwatch.GetTimestamp(), TimeSpan.FromSeconds(10), 0);
        var value = $"\"{new string('x', (int)MiB - 2)}\"";
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async i =>
        {
            using var client = node.NewClient();
            using var pause = new PeriodicTimer(TimeSpan.FromSeconds(1)); // as a refusal says
            var key = i;
            while (Stopwatch.GetElapsedTime(start) < time)
            {
                var answer = await client.PutAsync($"load/{key}", value);
                if (answer.IsSuccess) Interlocked.Increment(ref done);
                else if (answer.TellsWhenToRetry) await pause.WaitForNextTickAsync();
                key = (key + clients) % 128;
            }
        }));
        return done / Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    private void Check(MemoryWatch memory, long budget)
    {
        Print($"{memory}");
        Assert.Empty(memory.Failures);
        Assert.InRange(memory.Added, 0, (memory.Rest / 2) + budget);
    }
}
