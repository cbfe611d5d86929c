using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Two clusters beside each other, where one was made from the other or uses its database.</summary>
[Tier(2)]
public sealed class SharedMembershipTests(ITestOutputHelper output) : ClusterTest(output)
{
    private const int Keys = 60;

    [Fact]
    public async Task A_cluster_that_is_configured_with_the_database_of_another_says_so_and_keeps_what_it_acknowledges()
    {
        var first = NewCluster();
        await first.StartAsync();
        var id = await ClusterIdAsync(first.A);
        var second = NewCluster(membership: LocalCluster.Sqlite(first.MembershipFile));
        foreach (var node in second.Nodes) node.Start();
        await second.ReadyAsync();
        await WriteAndCountAsync(first, second, "start");
        await second.DiagnoseAsync($"The membership table in {first.MembershipFile} belongs to the cluster {id}");
        await WriteAndCountAsync(first, second, "refused");
        Assert.Equal("up", await WithoutSiloTests.SiloOfAsync(first.A));
        Assert.Equal("down", await WithoutSiloTests.SiloOfAsync(second.A));
    }

    /// <summary>The copy has the ids of the original's cluster and disks, and its table of silos.</summary>
    [LongFact]
    public async Task A_copy_with_other_ports_runs_beside_the_original_and_shares_nothing_with_it()
    {
        var original = NewCluster(membership: "quorum");
        await original.StartAsync();
        (await original.A.Client.PutAsync("before", "1")).MustBe(201);
        await original.KillAsync();
        var copy = NewCluster(membership: "quorum");
        foreach (var (from, to) in original.Nodes.Zip(copy.Nodes)) Copy(from.Data, to.Data);
        foreach (var node in original.Nodes.Concat(copy.Nodes)) node.Start();
        await original.JoinedAsync();
        await copy.JoinedAsync();
        Assert.Equal(await ClusterIdAsync(original.A), await ClusterIdAsync(copy.A));
        await LocalCluster.SeeSilosAsync(3, original.Nodes);
        await LocalCluster.SeeSilosAsync(3, copy.Nodes);
        await WriteAndCountAsync(original, copy, "both");
        await copy.B.KillAsync();
        await LocalCluster.SeeSilosAsync(2, [copy.A, copy.C]);
        await LocalCluster.SeeSilosAsync(3, original.Nodes);
        Assert.Equal("1", (await copy.C.Client.GetAsync("before")).MustBe(200).Value());
    }

    /// <summary>Through all nodes of both; each must have its own keys, and only those.</summary>
    private static async Task WriteAndCountAsync(LocalCluster first, LocalCluster second, string phase)
    {
        LocalCluster[] both = [first, second];
        foreach (var i in Enumerable.Range(0, Keys))
            foreach (var (number, cluster) in both.Index())
                (await cluster.Nodes[i % 3].Client.PutAsync($"{phase}-{number}-{i}", "1")).MustBe(201);
        foreach (var (number, cluster) in both.Index())
        {
            var keys = (await cluster.A.Client.GetAsync($"/_/keys?prefix={phase}&limit=1000"))
                .MustBe(200).Json().GetProperty("keys").EnumerateArray().Select(key => $"{key}").ToArray();
            Assert.Equal(Keys, keys.Length);
            Assert.All(keys, key => Assert.Contains($"{phase}-{number}-", key, StringComparison.Ordinal));
        }
    }

    private static async Task<string> ClusterIdAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json().GetProperty("clusterId").GetString()!;

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var folder in Directory.GetDirectories(from, "*", SearchOption.AllDirectories))
            Directory.CreateDirectory(Path.Combine(to, Path.GetRelativePath(from, folder)));
        foreach (var file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
            File.Copy(file, Path.Combine(to, Path.GetRelativePath(from, file)));
    }
}
