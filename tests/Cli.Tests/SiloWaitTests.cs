using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Tests;

/// <summary>How long 'kv up' waits for the silos, and what it says about those that do not come.</summary>
public sealed class SiloWaitTests
{
    private static readonly ClusterStatus Up = new("A", "up", true, null, "id", 1, 1, []) { Owners = ["A", "B"] };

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

    [Theory]
    [InlineData("starting", "The silo of B is not up: it is still starting after 30 s.")]
    [InlineData("down", "The silo of B is not up: its log has this.")]
    [InlineData(null, "B was ready, but no longer answers.")]
    public async Task A_silo_that_does_not_come_is_reported_with_the_reason(string? silo, string warning) =>
        Assert.StartsWith(warning, Assert.Single(await WaitAsync([silo is null ? null : Up with { Silo = silo }])));

    /// <param name="answers">The answers of B in turn; the last one is repeated. The silo of A is up.</param>
    private async Task<IReadOnlyList<string>> WaitAsync(params ClusterStatus?[] answers)
    {
        var time = new SkippedTime();
        return await new SiloWait(time, StatusAsync, _ => "its log has this").RunAsync(["A", "B"], default).Soon();

        Task<ClusterStatus?> StatusAsync(string node, CancellationToken cancellation) =>
            Task.FromResult(node == "A" ? Up : answers[Math.Min(_polls++, answers.Length - 1)]);
    }
}
