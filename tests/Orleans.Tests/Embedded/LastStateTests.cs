using System.Diagnostics;
using OrleansKv.TestKit.Processes;
using Xunit.Abstractions;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>
/// Grains that write only when they are deactivated, in silos that are processes. bench/GrainState takes the steps,
/// stops the remaining silos, starts all again and counts the states that were lost.
/// </summary>
[Tier(2)]
public sealed class LastStateTests(ITestOutputHelper output) : IDisposable
{
    private readonly TempFolder _folder = new();

    /// <summary>The peers are suspected after 1 s.</summary>
    [Fact]
    public Task No_state_is_lost_while_the_other_nodes_stall() =>
        LosesNothingAsync("pause store; term 0; wait 2.5; resume store", grains: 60);

    [LongFact]
    public Task No_state_of_15000_is_lost_when_the_store_stalls_during_the_stop() => LosesNothingAsync(
        "term 0; wait 0.3; pause store; wait 3; resume store; exit 0", 15_000, "--systems", "store,redis");

    [LongFact]
    public Task No_state_of_100000_is_lost_when_all_silos_stop_together() => LosesNothingAsync("", 100_000);

    /// <summary>The fourth silo has no replica.</summary>
    [LongFact]
    public Task No_state_is_lost_in_a_stall_that_outlasts_the_deadline_of_a_write() =>
        LosesNothingAsync("pause 1 2; term 0 3; wait 12; resume 1 2", 400, "--silos", "4");

    [LongFact]
    public Task The_nodes_outlive_a_silo_that_is_stalled_when_all_are_stopped() =>
        LosesNothingAsync("pause 2 3; term 0 1 2 3; wait 6; resume 2; wait 2; resume 3", 400, "--silos", "4");

    [LongFact]
    public Task No_state_is_lost_when_the_silos_stop_in_turn() =>
        LosesNothingAsync("term 0; exit 0; term 1; exit 1; term 2; exit 2", 40_000, "--silos", "4");

    /// <summary>The states of the killed silos are lost, and those of the first are not.</summary>
    [LongFact]
    public async Task A_stopping_silo_waits_for_nodes_that_are_restarted_after_a_crash()
    {
        var (result, _) = await RunAsync("kill 1 2; exit 1 2; term 0; wait 2; start 1 2; exit 0", 300);
        Assert.EndsWith("lost 200", Assert.Single(result));
    }

    [LongFact]
    public async Task A_silo_gives_up_on_nodes_that_are_gone_and_says_how_many_writes_failed()
    {
        var (_, log) = await RunAsync("kill 1 2; exit 1 2", 300, "--timeout", "600");
        Assert.Contains("the writes of 100 failed (tally/", log);
    }

    /// <summary>
    /// The store cannot take the report, so it waits in the silo's folder. One peer is already suspected at the stop,
    /// so the silo first asks the other to deactivate its grains.
    /// </summary>
    [Fact]
    public async Task A_silo_that_runs_out_of_time_says_so_in_its_log_its_exit_code_and_at_the_next_start()
    {
        var (result, log) = await RunAsync("pause 1; wait 2; pause 2; term 0; exit 0; kill 1 2", 300, "--timeout", "1");
        Assert.Contains("exit codes 1 ", Assert.Single(result));
        Assert.Matches(@"crit: .*\[705\] 100 grains may have lost their last states", log);
        Assert.Matches(@"\[711\] .* has left a report. 100 grains", log);
    }

    [LongFact]
    public async Task The_next_start_reports_a_silo_that_was_killed_during_its_stop()
    {
        var (_, log) = await RunAsync("term 0; wait 0.5; kill 0", 30_000);
        Assert.Matches(@"\[711\] .* did not finish, so up to \d+ grains", log);
    }

    [Fact]
    public async Task A_silo_that_waits_for_the_store_ends_normally_on_SIGTERM()
    {
        using var silo = Run("silo", "--silo", "0", "--data", _folder.Path);
        await Poll.UntilAsync("it waits", () => silo.Errors.Any(line => line.Contains("The replica of this silo is")));
        silo.Signal(Signals.Terminate);
        Assert.Equal(0, await silo.ExitAsync(Poll.Patience));
        Assert.DoesNotContain(silo.Errors, line => line.Contains("Unhandled exception"));
    }

    public void Dispose() => _folder.Dispose();

    private async Task LosesNothingAsync(string steps, int grains, params string[] options)
    {
        var (results, log) = await RunAsync(steps, grains, options);
        var store = Assert.Single(results, line => line.StartsWith("store", StringComparison.Ordinal));
        Assert.Matches("exit codes( 0)+, lost 0$", store);
        Assert.DoesNotContain("last states", log);
    }

    private async Task<(IReadOnlyCollection<string> Results, string Log)> RunAsync(
        string steps, int grains, params string[] options)
    {
        using var run = Run(
        [
            "stop", "--steps", steps, "--grains", $"{grains}", "--rounds", "1", "--systems", "store", "--log", "true",
            .. options,
        ]);
        try
        {
            Assert.Equal(0, await run.ExitAsync(TimeSpan.FromMinutes(9)));
            return (run.Output, string.Join('\n', run.Errors));
        }
        finally
        {
            await run.KillAsync();
            var crash = run.Errors.SkipWhile(line => !line.Contains("Unhandled exception")).Take(20);
            var log = run.Errors.Where((line, i) => i < 200 || line.Contains("last states"));
            foreach (var line in run.Output.Concat(log).Concat(crash)) output.WriteLine(line);
        }
    }

    private NodeProcess Run(params string[] arguments)
    {
        var built = Path.GetRelativePath($"{Repository.Root}/tests/Orleans.Tests", AppContext.BaseDirectory);
        var program = Path.Combine(Repository.Root, "bench/GrainState", built, "OrleansKv.GrainState.dll");
        return new(
            new("dotnet", [program, _folder.Path, .. arguments, "--ports", $"{FreePorts.NextRange(16)}"]),
            start => Process.Start(start)!);
    }
}
