using OrleansKv.Cluster.Tests.Support;

namespace OrleansKv.Cluster.Tests.Processes;

[Tier(2)]
public sealed class LostTableTests
{
    /// <summary>Its -wal and -shm files remain, and every node has all three open.</summary>
    [Fact]
    public async Task Silos_find_each_other_again_after_their_membership_file_was_deleted()
    {
        await using var cluster = await ProcessCluster.StartAsync();
        File.Delete(cluster.MembershipFile);
        foreach (var name in ProcessCluster.Names)
            await Poll.UntilAsync($"{name} notices it", () => cluster[name].Log.Contains(
                $"the membership table in {cluster.MembershipFile} was deleted", StringComparison.Ordinal));
        await cluster.WholeAsync();
        foreach (var name in ProcessCluster.Names) await cluster.JoinedAsync(name, after: 0);
        Assert.Equal((0, "committed, revision 1"), await cluster.ClientAsync("set", "after", "the loss"));
    }
}
