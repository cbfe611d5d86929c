using OrleansKv.Simulation.Slowness;

namespace OrleansKv.Simulation;

/// <summary>Slow nodes, cut links and cold keys: docs/internals/protocol/slowness.md.</summary>
public sealed class SlownessTests
{
    public static TheoryData<string> Themes => [.. SlowNodeRun.Themes];

    public static TheoryData<string> Scenarios => [.. ColdKeyScenarios.All.Keys];

    [SkippableTheory, Tier(2), Trait("Part", "aging")]
    [MemberData(nameof(Themes))]
    public void Healthy_nodes_serve_without_delay_and_keys_move_only_when_that_helps(string theme)
    {
        Seeds.SkipUnlessSelected([theme]);
        var (first, count) = Seeds.Asked(usually: 1, inLongRuns: 20);
        for (var seed = first; seed < first + count; seed++)
            if (SlowNodeRun.CheckTheme(seed, theme) is { } broken)
                Assert.Fail($"{broken}\nrepeat: KV_THEME={theme} KV_SEED={seed} ./test.sh --long aging");
    }

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void No_shared_thread_waits_for_the_disk(string scenario)
    {
        var broken = ColdKeyScenarios.CheckTheme(1, scenario);
        Assert.True(broken is null, broken);
    }
}
