using OrleansKv.Client;
using OrleansKv.Grains;
using OrleansKv.TestingHost;

namespace OrleansKv.Cluster.Tests.Services;

public sealed class TestClusterTests
{
    [Fact, Tier(2)]
    public async Task The_fault_test_of_the_README_runs_beside_another_cluster()
    {
        var starting = OrleansKvTestCluster.StartAsync();

        await using var cluster = await OrleansKvTestCluster.StartAsync();
        await cluster.B.KillAsync();
        await cluster.Grains.GetGrain<IKeyGrain>("greeting").SetAsync("hello");
        await cluster.B.RestartAsync();
        await cluster.WaitUntilReplicasAgreeAsync();
        Assert.Equal("hello", await cluster.B.GetLocalStringAsync("greeting"));

        await using var other = await starting;
        Assert.Null(await other.Client.GetStringAsync("greeting"));
        var shown = ManualPage.Read("README.md").Code("csharp").Single(code => code.Contains("KillAsync"));
        Assert.Empty(ManualPage.MissingFrom("tests/Cluster.Tests/Services/TestClusterTests.cs", [shown]));
    }
}
