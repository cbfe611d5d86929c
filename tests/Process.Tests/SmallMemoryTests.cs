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
        var cluster = NewCluster(hasSilos: false, limits: new { maxWatchers = 9000 });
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
}
