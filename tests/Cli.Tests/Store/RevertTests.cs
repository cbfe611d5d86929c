using OrleansKv.Cli.Store;
using OrleansKv.Cli.Tests.Support;

namespace OrleansKv.Cli.Tests.Store;

/// <summary>What 'history' and 'revert' decide by themselves. Engine.Tests runs them against a real replica.</summary>
public sealed class RevertTests
{
    private static readonly DateTimeOffset Noon = new(2030, 1, 31, 12, 0, 0, TimeSpan.Zero);

    /// <summary>Times are minutes after noon. The policy was set at minute 10, and it is now minute 100.</summary>
    /// <param name="revisions">Their times, newest first; "-" is one from before the policy.</param>
    [Theory]
    [InlineData("50 30 20", HistoryCut.Count, 40, "30")]
    [InlineData("50 30 20", HistoryCut.Count, 30, "20")]
    [InlineData("50 30 20", HistoryCut.Count, 20, "unknown")]
    [InlineData("50 -", HistoryCut.NoPolicy, 20, "-")]
    [InlineData("50 -", HistoryCut.NoPolicy, 5, "unknown")]
    [InlineData("90", HistoryCut.None, 60, "not created")]
    [InlineData("90", HistoryCut.None, 20, "unknown")] // an earlier key's history may have aged out
    [InlineData("90", HistoryCut.Purge, 60, "unknown")]
    [InlineData("900", HistoryCut.None, 60, "unknown")] // created while a clock was ahead
    [InlineData("80 900 20", HistoryCut.None, 60, "unknown")]
    [InlineData("80 50 900", HistoryCut.None, 60, "50")]
    [InlineData("80 50 70", HistoryCut.None, 60, "unknown")] // either of the two times may be the wrong one
    [InlineData("90 80 50 70", HistoryCut.None, 85, "80")]
    public void A_key_goes_back_only_to_a_state_that_its_history_proves(
        string revisions, HistoryCut cut, int before, string expected)
    {
        var history = new KeyHistory(
            [
                .. revisions.Split(' ').Select(time => new KeyRevision(
                    1, RevisionKind.Put, time == "-" ? null : Noon.AddMinutes(int.Parse(time)), Value.FromText(time))),
            ],
            cut);
        HistoryPolicy[] policies = [new("a/", 5, TimeSpan.FromHours(1)) { Since = Noon.AddMinutes(10) }];
        var time = Noon.AddMinutes(before);
        var now = Noon.AddMinutes(100);
        var target = RevertTarget.Before(time, history, PolicyCoverage.Of("a/k", policies, time, now), now);
        Assert.Equal(expected, target switch
        {
            RevertTarget.Kept(var kept) => Print.Value(kept.Value!),
            RevertTarget.NotCreated => "not created",
            _ => "unknown",
        });
    }

    [Fact]
    public void A_prefix_has_lost_deleted_keys_once_the_shortest_age_below_it_has_passed()
    {
        HistoryPolicy[] policies = [new("a/", 5) { Since = Noon }, new("a/tmp/", 5, TimeSpan.FromHours(1))];
        var (time, now) = (Noon.AddHours(1), Noon.AddHours(3));
        Assert.Null(PolicyCoverage.Of("a/t", policies, time, now).Traceless);
        Assert.Contains("only 1h", PolicyCoverage.Of("a/", policies, time, now, isPrefix: true).Traceless);
    }

    [Theory]
    [InlineData("2030-01-31T11:45:00Z"), InlineData("2030-01-31T11:45:00.000Z"), InlineData("2030-01-31 12:45+01:00")]
    [InlineData("15m"), InlineData("900s")]
    public void A_time_has_a_zone_or_is_an_age(string text) =>
        Assert.Equal(Noon.AddMinutes(-15), TimeArguments.ParseTime(text).SeenAt(Noon));

    [Theory]
    [InlineData("a b c", "a b c", "")]
    [InlineData("a b c d", "a c x d", " a|-b| c|+x| d")]
    [InlineData("a a", "a", " a|-a")]
    [InlineData("1 2 3 4 5 6", "1 2 3 4 5 x", "...| 3| 4| 5|-6|+x")]
    public void A_difference_has_the_changed_lines_and_those_near_them(string before, string after, string expected) =>
        Assert.Equal(expected, string.Join('|', LineDiff.Of(before.Split(' '), after.Split(' '))));

    [Theory]
    [InlineData("history", "Name a key")]
    [InlineData("history keep a/", "'kv history keep --help'")]
    [InlineData("history keep a/ --count 1001", "from 1 to 1,000")]
    [InlineData("history keep a/ --count 1 --age 30", "unit")]
    [InlineData("history keep  --count 1", "write '*'")]
    [InlineData("history keep a/*/b --count 1", "Only a '*' at the end")]
    [InlineData("history end a/", "--yes")]
    [InlineData("history purge --prefix a/", "--yes")]
    [InlineData("history k purge --prefix a/ --yes", "wrong place")]
    [InlineData("history purge k --prefix a/ --yes", "either")]
    [InlineData("get k --revision 0", "1 or higher")]
    [InlineData("revert --prefix a/", "needs --before")]
    [InlineData("revert --prefix  --before 5m", "write '*'")]
    [InlineData("revert k --to 1 --before 5m", "not both")]
    [InlineData("revert k --before 2020-01-31T12:00:00", "zone")]
    [InlineData("revert k --before 2999-01-31T12:00:00Z", "future")]
    public async Task A_command_that_may_be_a_mistake_is_refused_before_anything_is_sent(string command, string advice)
    {
        await using var cluster = await ApiCluster.StartAsync();
        var terminal = cluster.Terminal();
        Assert.Equal(1, await terminal.RunAsync(command.Split(' ')));
        Assert.Contains(advice, $"{terminal.Error}", StringComparison.Ordinal);
        Assert.Equal(0, cluster.Changes);
    }

    [Theory]
    [InlineData(60, 1)] // the same write again
    [InlineData(5, 2)] // only the time to live is wrong
    [InlineData(null, 2)]
    public void A_repeated_write_is_undone_with_the_first_unless_its_time_to_live_differs(int? minutes, long target)
    {
        var history = new KeyHistory([Put(3, "new", minutes), Put(2, "new", 60), Put(1, "old", 60)], HistoryCut.None);
        Assert.Equal(new RevertTarget.Kept(history.Find(target)!), RevertTarget.BeforeLast(history, isCovered: true));

        static KeyRevision Put(int revision, string text, int? minutes) => new(
            revision, RevisionKind.Put, Noon.AddMinutes(revision), Value.FromText(text),
            minutes is { } ttl ? Noon.AddMinutes(revision + ttl) : null);
    }

    [Fact]
    public async Task A_command_fails_at_a_node_that_does_not_know_its_request()
    {
        await using var cluster = await ApiCluster.StartAsync();
        cluster.Fault = context =>
        {
            var request = context.Features.Get<Microsoft.AspNetCore.Http.Features.IHttpRequestFeature>()!;
            request.RawTarget = request.Path == "/_/watch" ? "/_/watch" : "/_/unknown";
            return Task.FromResult(false);
        };
        string[] commands =
        [
            "history k", "history keep k --count 1", "history policies", "history purge k", "revert k",
            "revert --prefix k --before 1m", "watch --history", "ls", "del --prefix k --yes",
        ];
        foreach (var command in commands)
        {
            var terminal = cluster.Terminal();
            Assert.Equal((command, 1), (command, await terminal.RunAsync(command.Split(' '))));
            Assert.Matches("reserved|upgrade", $"{terminal.Error}");
        }
    }
}
