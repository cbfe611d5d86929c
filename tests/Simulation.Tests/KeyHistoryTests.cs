using OrleansKv.Simulation.Mutants;
using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>The histories of keys: docs/internals/protocol.md, History.</summary>
public sealed class KeyHistoryTests
{
    public static TheoryData<string> Scenarios => [.. HistoryScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = HistoryScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    [Fact]
    public void Every_history_is_the_kept_tail_of_the_chosen_changes_whatever_happens()
    {
        var (first, count) = Seeds.Asked(usually: 4, inLongRuns: 300);
        for (var seed = first; seed < first + count; seed++)
            if (HistoryRun.Check(seed) is { } broken)
                Assert.Fail($"{broken}\nrepeat: ./test.sh --seed {seed}");
        Report.Line($"histories from seed {first}: {count} seeds");
    }
}

/// <summary>Watches run only in the assembly of the negative controls: see <see cref="WatchRun"/>.</summary>
[Collection(HostControls.Name)]
public sealed class KeyHistoryWatchTests(MutantBuild build)
{
    [Fact]
    public void A_watch_that_resumes_between_two_revisions_gets_the_next() =>
        Assert.Null(Run(typeof(HistoryScenarios), HistoryScenarios.Watching, 1));

    [Fact]
    public void A_watch_receives_every_kept_revision_in_order_wherever_it_resumes()
    {
        var (first, count) = Seeds.Asked(usually: 2, inLongRuns: 300);
        for (var seed = first; seed < first + count; seed++)
            if (Run(typeof(HistoryRun), HistoryRun.Watched, seed) is { } broken)
                Assert.Fail($"{broken}\nrepeat: ./test.sh --seed {seed}");
        Report.Line($"watched histories from seed {first}: {count} seeds");
    }

    private string? Run(Type check, string theme, int seed) =>
        build.RunUnchanged(new("unchanged", 1) { Check = check.FullName!, Theme = theme }, seed);
}
