using System.Net;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Consensus;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Cluster.Tests.Membership;

public sealed class JoinOrderTests
{
    /// <summary>Only the silo of B is active.</summary>
    [Theory]
    [InlineData("A", "ABC", 0), InlineData("C", "BC", 0), InlineData("C", "ABC", 3)]
    public async Task A_silo_waits_only_for_running_nodes_before_it_and_not_for_long(
        string self, string running, int seconds)
    {
        var time = new SkippedTime();
        var nodes = NodeSet.Of(running.Select(name => NodeId.Parse($"{name}")));
        var table = new OneSilo("B", new(IPAddress.Loopback, 1));
        await new JoinOrder(NodeId.Parse(self), () => nodes, table, time).WaitAsync(default).Soon();
        Assert.Equal(TimeSpan.FromSeconds(seconds), time.GetUtcNow() - time.Start);
    }
}
