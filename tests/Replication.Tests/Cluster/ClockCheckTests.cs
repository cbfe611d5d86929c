using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Cluster;

/// <remarks>docs/internals/protocol/expiry.md, rule R49.</remarks>
public sealed class ClockCheckTests
{
    private const long Second = 1000;

    private readonly Bench _bench = new();
    private readonly NotedLog _log = new();
    private readonly ClockCheck _check;

    public ClockCheckTests() => _check = new(_bench.Self, _bench.StoreTime, _log);

    [Theory]
    [InlineData(0L, 0L, null, "0 0 0")]
    [InlineData(Second, -Second, null, "0 1 -1")]
    [InlineData(0L, 7200 * Second, "the clock of C is 7,200.0 s ahead of the clocks of the other nodes", "0 0 7200")]
    [InlineData(-90 * Second, -90 * Second, "the clock of A is 90.0 s ahead of the clocks of the other", "90 0 0")]
    [InlineData(5 * Second, 5 * Second, "the clock of A is 5.0 s behind the clocks of the other nodes", "-5 0 0")]
    [InlineData(5 * Second, -9 * Second, "the clocks of B and C differ from each other and from the rest", "0 5 -9")]
    [InlineData(5 * Second, null, "the clock of B is 5.0 s ahead of that of A, and no majority agrees", "0 0 ?")]
    [InlineData(null, null, null, "0 ? ?")]
    public void The_status_names_a_clock_that_is_off(long? b, long? c, string? problem, string offsets)
    {
        _bench.SetClocks(b, c);
        (_bench.Links[1].IsReachable, _bench.Links[2].IsReachable) = (b is not null, c is not null);
        var status = _check.AddTo(Status(null));
        if (problem is null) Assert.Null(status.Problem);
        else Assert.StartsWith(problem, status.Problem);
        Assert.Equal(problem is null ? null : "clocks-differ", status.ProblemCode);
        Assert.Equal(offsets, string.Join(' ', status.Nodes.Select(n => n.ClockOffsetSeconds?.ToString() ?? "?")));
    }

    [Fact]
    public void Nothing_is_said_until_all_reachable_clocks_are_measured()
    {
        _bench.SetClocks(7200 * Second, null);
        _check.Report();
        Assert.Empty(_log.Lines);
        Assert.Null(_check.AddTo(Status(null)).Problem);
    }

    [Fact]
    public void Another_problem_comes_first()
    {
        _bench.SetClocks(7200 * Second, 0);
        Assert.Equal("A is stopping", _check.AddTo(Status("A is stopping")).Problem);
    }

    [Fact]
    public void A_node_logs_when_its_clock_starts_to_be_off_and_when_it_is_right_again()
    {
        foreach (var lead in new[] { 0, -60 * Second, -60 * Second, 0, 0 })
        {
            _bench.SetClocks(lead, lead);
            _check.Report();
        }
        Assert.Collection(
            _log.Lines,
            off => Assert.StartsWith("Warning: A reports a clock problem: the clock of A is 60.0 s ahead of", off),
            right => Assert.StartsWith("Information: The clock of A agrees with the other nodes", right));
    }

    [Fact]
    public void The_clock_of_another_node_is_logged_there_but_an_alarm_is_logged_everywhere()
    {
        _bench.SetClocks(0, 60 * Second);
        _check.Report();
        Assert.Empty(_log.Lines);
        _bench.SetClocks(-60 * Second, 60 * Second);
        _check.Report();
        Assert.Contains("keys may not expire on time", Assert.Single(_log.Lines));
    }

    private ClusterStatus Status(string? problem) => new(
        "A", "up", true, problem, null, 1, 1,
        [.. _bench.Links.Select(link => new NodeStatus($"{link.Node}", "up", true, null, 0, true, 0, 0, 0))]);
}
