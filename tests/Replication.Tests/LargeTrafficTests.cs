using OrleansKv.Replication.Replicas;
using OrleansKv.Replication.SlowNodes;

namespace OrleansKv.Replication.Tests;

/// <remarks>Rule R157.</remarks>
public sealed class LargeTrafficTests
{
    [Theory]
    [InlineData(900_000, 400, false), InlineData(100, 400, true), InlineData(900_000, 2000, true)]
    public void Only_large_values_excuse_a_late_ping_and_only_up_to_a_limit(int bytes, int milliseconds, bool isSlow)
    {
        var traffic = new LargeTraffic();
        var judge = new DelayJudge(minimum: 50_000);
        var value = new Value(new byte[bytes], Value.Binary);
        for (var sample = 0; sample < 10; sample++)
        {
            for (var total = 0; total < 20_000_000; total += bytes) traffic.Add(value);
            judge.Add(milliseconds * 1000, ofMajority: 1000, traffic.TakeExplainedDelay(max: 1_000_000));
        }
        Assert.Equal(isSlow, judge.IsSlow);
    }
}
