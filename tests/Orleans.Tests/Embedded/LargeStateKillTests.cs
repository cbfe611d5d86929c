using System.Diagnostics;
using OrleansKv.TestKit.Processes;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>Orleans' own large states, in silos that are processes. bench/GrainState takes the steps.</summary>
public sealed class LargeStateKillTests
{
    [LongFact]
    public async Task A_long_journal_many_subscribers_and_a_state_that_is_being_written_survive_a_kill_of_all_silos()
    {
        using var folder = new TempFolder();
        var built = Path.GetRelativePath($"{Repository.Root}/tests/Orleans.Tests", AppContext.BaseDirectory);
        var program = Path.Combine(Repository.Root, "bench/GrainState", built, "OrleansKv.GrainState.dll");
        using var run = new NodeProcess(
            new("dotnet", [program, folder.Path, "large", "--ports", $"{FreePorts.NextRange(6)}"]),
            start => Process.Start(start)!);
        try
        {
            Assert.True(await run.ExitAsync(TimeSpan.FromMinutes(10)) == 0, string.Join('\n', run.Errors));
            var after = string.Join('\n', run.Output.SkipWhile(line => line != "all silos were killed"));
            Assert.Contains("50001 events", after);
            Assert.Matches("version [23], 45000000 bytes, whole", after);
            Assert.Contains("25000 subscribers got it", after);
            Assert.Contains("no unused chunks", after);
        }
        finally
        {
            await run.KillAsync();
        }
    }
}
