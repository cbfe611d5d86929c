using System.Text.Json;
using System.Text.Json.Nodes;
using OrleansKv.Silo.Recovery;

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
    [InlineData("B has no vote: its disk went backward", false)]
    [InlineData("the new disk of B is being filled, but it is full", false)]
    [InlineData("B does not reach a majority of A, B, C", true)]
    [InlineData("C has no vote: it was removed", true)]
    [InlineData(null, true)]
    public void A_node_of_0_4_is_understood_without_a_code(string? problem, bool mayVote) =>
        Assert.Equal(mayVote, MayVote(new() { ["problem"] = problem }));

    private static bool MayVote(JsonObject status)
    {
        var cluster = Guid.NewGuid();
        (status["node"], status["clusterId"]) = ("B", cluster.ToString("N"));
        return OtherVoters.MayVote(status.Deserialize<ClusterStatus>(JsonSerializerOptions.Web), cluster);
    }
}
