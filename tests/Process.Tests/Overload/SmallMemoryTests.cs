using System.Net.Http.Json;
using OrleansKv.Client;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <remarks>docs/sizing.md, Memory budgets.</remarks>
[Tier(2)]
public sealed class SmallMemoryTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const long MiB = 1 << 20;

    [Fact]
    public async Task A_node_with_little_memory_warns_and_lowers_the_limits_that_are_not_set()
    {
        var cluster = NewCluster(hasSilos: false, limits: new { maxWatchers = 9000 }, timing: DefaultTiming);
        cluster.A.Environment["DOTNET_GCHeapHardLimit"] = $"{192 * MiB:x}";
        cluster.B.Environment["DOTNET_GCHeapHardLimit"] = $"{384 * MiB:x}";
        await cluster.StartAsync();
        Assert.Contains(cluster.A.Process.Output, line => line.Contains("has a heap of only 192 MiB"));
        Assert.DoesNotContain(cluster.B.Process.Output, line => line.Contains("has a heap of only"));

        var shown = await ProgramRun.EndAsync(
            new("dotnet", [Repository.Node, "--check", "--config", cluster.Config, "--node", "B"])
            {
                Environment = { ["DOTNET_GCHeapHardLimit"] = $"{384 * MiB:x}" },
            });
        Assert.Matches("maxRequestBytes +default +33,554,432 bytes", shown.Output);
        Assert.Matches("maxWatchers .* 9,000 watchers", shown.Output);
    }

    [Fact]
    public async Task A_flood_of_large_reads_and_writes_is_served_or_refused_within_512_MiB()
    {
        const int Keys = 100;
        var cluster = NewCluster(hasSilos: false, timing: DefaultTiming);
        foreach (var node in cluster.Nodes)
        {
            node.Environment["DOTNET_GCHeapHardLimit"] = $"{384 * MiB:x}";
            node.Environment["MALLOC_ARENA_MAX"] = "2"; // as in the image
        }
        await cluster.StartAsync();
        var bytes = new byte[900_000];
        new Random(1).NextBytes(bytes);
        var options = new OrleansKvHttpOptions { Nodes = { cluster.A.Http }, LearnNodes = false };
        options.Retry.WaitLong();
        using var patient = new HttpKeyValueClient(options);
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => patient.SetBytesAsync($"k{i}", bytes)));

        using var http = new HttpClient { BaseAddress = new($"http://{cluster.A.Http}") };
        await FloodAsync(i => http.PutAsync($"k{i % Keys}", new ByteArrayContent(bytes)));
        await FloodAsync(i => http.GetAsync($"k{i % Keys}"));
        await FloodAsync(i => http.PostAsJsonAsync("_/batch", new { operations = Gets(i) }));
        await FloodAsync(i => http.PostAsJsonAsync("_/txn", new { then = Gets(i) }));

        Assert.Equal(bytes.Length, (await patient.TryGetAsync("k0")).OrThrow()!.Value.Bytes.Length);
        foreach (var node in cluster.Nodes)
        {
            using var process = System.Diagnostics.Process.GetProcessById(node.Process.Id);
            Assert.InRange(process.PeakWorkingSet64 / MiB, 0, 512 * 9 / 10);
        }

        static object[] Gets(int client) =>
            [.. Enumerable.Range(4 * client, 4).Select(i => new { op = "get", key = $"k{i % Keys}" })];

        static Task FloodAsync(Func<int, Task<HttpResponseMessage>> send) =>
            Task.WhenAll(Enumerable.Range(0, 200).Select(async client =>
            {
                try
                {
                    using var answer = await send(client);
                    Assert.Contains((int)answer.StatusCode, (int[])[200, 503, 504]);
                }
                catch (HttpRequestException)
                {
                    // While memory is scarce, a node disconnects a client that reads slowly.
                }
            }));
    }
}
