using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>The histories of keys: docs/internals/protocol/history.md.</summary>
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

    /// <summary>A watch also receives every kept revision in order, wherever it resumes.</summary>
    [Theory, InlineData(""), InlineData(HistoryRun.Watched), InlineData(HistoryRun.Full)]
    public void Every_history_is_the_kept_tail_of_the_chosen_changes_whatever_happens(string theme)
    {
        var (first, count) = Seeds.Asked(usually: 1, inLongRuns: 300);
        for (var seed = first; seed < first + count; seed++)
            if (HistoryRun.CheckTheme(seed, theme) is { } broken)
                Assert.Fail($"{broken}\nrepeat: ./test.sh --seed {seed}");
        Report.Line($"{theme} histories from seed {first}: {count} seeds".TrimStart());
    }
}
