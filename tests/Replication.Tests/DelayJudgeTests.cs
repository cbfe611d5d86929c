using OrleansKv.Replication.SlowNodes;

namespace OrleansKv.Replication.Tests;

/// <remarks>Rule R157.</remarks>
public sealed class DelayJudgeTests
{
    /// <summary>The pings of a node whose queue comes and goes, in milliseconds.</summary>
    private static readonly int[] Queueing = [90, 180, 290, 120, 75, 240, 25, 110];

    private readonly DelayJudge _judge = new(minimum: 50_000);

    [Theory, InlineData(true), InlineData(false)]
    public void Only_a_node_with_time_to_spare_accuses_a_peer_that_is_often_late(bool isSaturated)
    {
        for (var sample = 0; sample < 200; sample++) Add(Queueing[sample % Queueing.Length], isSaturated);
        Assert.Equal(!isSaturated, _judge.IsSlow);
    }

    [Fact]
    public void The_samples_of_an_overload_do_not_count_after_its_end()
    {
        for (var sample = 0; sample < 14; sample++) Add(300, isSaturated: sample < 10);
        Assert.False(_judge.IsSlow);
    }

    [Fact]
    public void A_saturated_node_accuses_a_peer_that_is_always_late_and_upholds_that()
    {
        for (var sample = 0; sample < 30; sample++) Add(300, isSaturated: true);
        for (var sample = 0; sample < 200; sample++)
        {
            Assert.True(_judge.IsSlow);
            Add(Queueing[sample % Queueing.Length], isSaturated: true);
        }
    }

    private void Add(int milliseconds, bool isSaturated) =>
        _judge.Add(milliseconds * 1000, ofMajority: 2000, isSaturated: isSaturated);
}
