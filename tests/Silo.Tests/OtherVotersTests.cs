using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Consensus;
using OrleansKv.Silo.Recovery;
using OrleansKv.Storage;

namespace OrleansKv.Silo.Tests;

/// <summary>A recovery proceeds beside a running node only if that node definitely has no vote.</summary>
public sealed class OtherVotersTests
{
    [Theory]
    [InlineData("no-vote", "reworded", false)]
    [InlineData("filling", "reworded", false)]
    [InlineData("disk-unconfirmed", "B has no vote: not yet", true)]
    [InlineData("of-a-later-release", "B has no vote: for now", true)]
    [InlineData("", "the new disk of B is being filled", true)]
    public void The_code_decides_and_an_unknown_one_counts_as_a_vote(string code, string problem, bool mayVote) =>
        Assert.Equal(mayVote, MayVote(new() { ["problem"] = problem, ["problemCode"] = code }));

    [Theory]
    [InlineData(2), InlineData(3)]
    public void A_replaced_or_added_disk_gets_a_warning_until_it_has_joined(byte number)
    {
        var disk = StoreIdentity.New(Guid.NewGuid(), new(number), Guid.NewGuid());
        var before = new ClusterConfiguration(
            Guid.NewGuid(), 1, [new(new(1), Guid.NewGuid()), new(new(2), Guid.NewGuid())]);
        var all = before.Current | NodeSet.Of(disk.Node);
        var joint = before.Begin(all, new Dictionary<NodeId, Guid> { [disk.Node] = disk.DiskId });
        Assert.Contains("partly filled", OtherVoters.Warning(all, new(disk, joint)), StringComparison.Ordinal);
        Assert.Null(OtherVoters.Warning(all, new(disk, joint.Finish())));
    }

    private static bool MayVote(JsonObject status)
    {
        var cluster = Guid.NewGuid();
        (status["node"], status["clusterId"]) = ("B", cluster.ToString("N"));
        return OtherVoters.MayVote(status.Deserialize<ClusterStatus>(JsonSerializerOptions.Web), cluster);
    }
}
