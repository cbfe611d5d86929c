using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Cluster.Tests.Silos;

/// <summary>A node that was suspended; tests/Process.Tests/Replication/KillTests.cs has its HTTP clients.</summary>
/// <remarks>docs/internals/protocol/owners.md, rule R17.</remarks>
[Collection(SiloCollection.Name)]
public sealed class PauseTests(SiloCluster cluster) : SiloTest(cluster)
{
    [Fact]
    public async Task Changes_of_Orleans_clients_that_may_have_waited_during_a_pause_are_not_applied()
    {
        var node = Cluster.Nodes[1];
        var pauses = node.Host.Pauses;
        var key = Cluster.NewKey(node.Id);
        var (grain, store) = (node.Grains.GetGrain<IKeyGrain>(key), node.Grains.GetStore());
        await grain.SetAsync("before");
        try
        {
            await Poll.UntilAsync("the node notices the pause", () =>
            {
                node.Steady.Pause(TimeSpan.FromSeconds(6));
                return pauses.HasResumed;
            });
            KeyWrite[] late = [await grain.TrySetAsync("late"), await store.ClearAsync()];
            Assert.All(late, write => Assert.Equal(Refusals.Resumed.ToResult(), write.ToResult()));
        }
        finally
        {
            node.Steady.Resume();
        }
        await Poll.UntilAsync("the node accepts changes again", () => !pauses.HasResumed);
        Assert.Equal("before", await grain.GetTextAsync());
        await grain.SetAsync("after");
    }
}
