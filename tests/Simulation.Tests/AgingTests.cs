using OrleansKv.Simulation.Aging;
using OrleansKv.Simulation.Mutants;

namespace OrleansKv.Simulation;

/// <summary>Whole hosts whose bounds, pages and pauses are tiny, so that they act like an old, large cluster.</summary>
public sealed class KnobTests
{
    private const int MostViolations = 10;

    private static string[] Themes => [.. KnobRun.Themes.Keys.Where(Seeds.Includes)];

    [SkippableFact, Tier(2), Trait("Part", "aging")]
    public void Every_theme_keeps_its_promises_with_tiny_knobs()
    {
        Seeds.SkipUnlessSelected(Themes);
        var (first, count) = Seeds.Asked(usually: 1, inLongRuns: 30);
        // A seed draws the same knobs in every theme, so each theme gets other seeds unless one was asked for.
        var stride = Seeds.Number("KV_SEED") is null ? 1009 : 0;
        Demand(Enumerable.Range(first, count)
            .SelectMany(seed => Themes.Select((theme, i) => (seed + (i * stride), theme))));
    }

    [SoakFact, Trait("OnRequest", "soak")]
    public void Every_theme_keeps_its_promises_with_tiny_knobs_for_the_chosen_duration()
    {
        var themes = Themes;
        Seeds.SkipUnlessSelected(themes);
        var end = Environment.TickCount64 + (Seeds.Number("KV_SOAK")!.Value * 60_000L);
        Demand(Enumerable.Range(Environment.TickCount & 0x3fffffff, 0x3fffffff)
            .TakeWhile(_ => Environment.TickCount64 < end)
            .Select(seed => (seed, themes[seed % themes.Length])));
    }

    private static void Demand(IEnumerable<(int Seed, string Theme)> runs)
    {
        var build = new MutantBuild();
        var violations = new List<string>();
        var seeds = 0;
        foreach (var (seed, theme) in runs.TakeWhile(_ => violations.Count < MostViolations))
        {
            seeds++;
            if (build.RunWithKnobs(seed, theme) is not { } broken) continue;
            violations.Add($"{broken}\nrepeat: KV_THEME={theme} KV_SEED={seed} ./test.sh --long aging");
            Report.Line(violations[^1]);
        }
        var histories = build.HistoriesWithKnobs();
        Report.Line($"tiny knobs: {seeds} seeds, {violations.Count} violations; {histories.Figures}");
        Report.Line($"knobs whose branch no seed has taken: {string.Join(", ", build.UnreachedKnobs())}");
        Assert.True(violations.Count == 0, string.Join('\n', violations));
        Assert.True(histories.IsEnough, $"Only {histories.Figures}.");
    }
}

/// <summary>Progress while a fault lasts, with the product's own constants.</summary>
public sealed class LastingFaultTests
{
    public static TheoryData<string> Themes => [.. LastingFault.All.Keys];

    [SkippableTheory, Tier(2), Trait("Part", "aging")]
    [MemberData(nameof(Themes))]
    public void The_other_nodes_serve_expire_and_erase_while_one(string theme)
    {
        Seeds.SkipUnlessSelected([theme]);
        var (first, count) = Seeds.Asked(usually: 1, inLongRuns: 20);
        for (var seed = first; seed < first + count; seed++)
            if (LastingFaultRun.CheckTheme(seed, theme) is { } broken)
                Assert.Fail($"{broken}\nrepeat: KV_THEME={theme} KV_SEED={seed} ./test.sh --long aging");
    }
}

/// <summary>Erasing beside catch-up and retries: docs/internals/protocol/deletion.md.</summary>
public sealed class ErasingTests
{
    public static TheoryData<string> Scenarios => [.. ErasingScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name)
    {
        var broken = ErasingScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }
}
