using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Tests.Local;

/// <summary>How long 'kv up' waits for the silos, and what it says about those that do not come.</summary>
public sealed class SiloWaitTests
{
    private static readonly ClusterStatus Up = new("A", "up", true, null, "id", 1, 1, []) { Owners = ["A", "B"] };

    private NodeReport _report = new("B", "", Pid: 1, null, null, new(SilenceKind.Other, "no answer"));
    private int _polls;

    [Fact]
    public async Task The_wait_ends_when_all_silos_are_up_and_see_each_other()
    {
        Assert.Empty(
            await WaitAsync(Up with { Silo = "starting" }, Up with { Silo = "down" }, Up with { Owners = ["B"] }, Up));
        Assert.Equal(4, _polls);
    }

    [Fact]
    public async Task A_node_without_a_silo_is_not_waited_for()
    {
        Assert.Empty(await WaitAsync(Up with { Silo = "none", Owners = null }));
        Assert.Equal(1, _polls);
    }

    [Fact]
    public async Task A_refused_silo_is_reported_without_a_wait()
    {
        var refused = (Up with { Silo = "down" }).OrProblem(ProblemCodes.SiloRefused, "The table is taken.");
        Assert.StartsWith("The silo of B is not up: The table is taken. B", Assert.Single(await WaitAsync(refused)));
        Assert.Equal(1, _polls);
    }

    [Fact]
    public async Task A_silo_that_has_been_down_for_long_is_reported_without_a_wait()
    {
        Assert.Single(await WaitAsync(Up with { Silo = "down", Process = new(1, UptimeSeconds: 600, 0, 0, null) }));
        Assert.Equal(1, _polls);
    }

    [Fact]
    public async Task A_refused_token_or_the_end_of_a_node_ends_the_wait()
    {
        _report = _report with { Silence = new(SilenceKind.RefusesCaller, "it refuses the token") };
        Assert.EndsWith("it refuses the token", Assert.Single(await WaitAsync([null])));
        _report = _report with { Pid = null, Silence = null };
        Assert.Empty(await WaitAsync([null]));
        Assert.Equal(2, _polls);
    }

    [Theory]
    [InlineData("starting", "The silo of B is not up: it is still starting after 30 s.")]
    [InlineData("down", "The silo of B is not up: its log has this.")]
    [InlineData(null, "The silo of B could not be checked: no answer")]
    public async Task A_silo_that_does_not_come_is_reported_with_the_reason(string? silo, string warning) =>
        Assert.StartsWith(warning, Assert.Single(await WaitAsync([silo is null ? null : Up with { Silo = silo }])));

    /// <param name="answers">The answers of B in turn; the last one is repeated. The silo of A is up.</param>
    private async Task<IReadOnlyList<string>> WaitAsync(params ClusterStatus?[] answers)
    {
        var wait = new SiloWait(new SkippedTime(), ReportAsync, _ => "its log has this");
        return await wait.RunAsync(["A", "B"], TextWriter.Null, default).Soon();

        Task<NodeReport> ReportAsync(string node, CancellationToken cancellation) => Task.FromResult(node == "A"
            ? new("A", "", Pid: 2, null, Up)
            : _report with { Status = answers[Math.Min(_polls++, answers.Length - 1)] });
    }
}
