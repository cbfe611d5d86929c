using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>
/// The product's own shells, whole hosts of them, under one seed. <see cref="ThemeTests"/> has more seeds.
/// </summary>
public sealed class ShellTests
{
    public static TheoryData<string> Themes => [.. ShellThemes.All.Keys.Order()];

    public static TheoryData<string> Scenarios => [.. VoterChangeScenarios.All.Keys];

    [SkippableFact]
    public void Whole_hosts_keep_every_promise_whatever_happens() =>
        Search.OfHosts().Run(null, usually: 8, inLongRuns: 8);

    [SkippableTheory]
    [MemberData(nameof(Themes))]
    public void Whole_hosts_keep_every_promise_in_a_seed_of_each_theme(string theme) =>
        Search.OfHosts().Run(theme, usually: 1, inLongRuns: 1);

    /// <summary>One seed has too few expiries to reach every path that carries them.</summary>
    [SkippableTheory]
    [InlineData("leases", 2), InlineData("overdue", 4), InlineData("transaction-leases", 2)]
    public void Values_expire_on_time_in_the_theme(string theme, int seeds) =>
        Search.OfHosts().Run(theme, usually: seeds, inLongRuns: seeds);

    /// <summary>Half of the seeds are mixed ones.</summary>
    [SoakFact, Trait("OnRequest", "soak")]
    public void Whole_hosts_keep_every_promise_for_the_chosen_duration() =>
        Search.OfHosts().Soak(ShellThemes.All.Keys.SelectMany(theme => new[] { null, theme }));

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_change_of_the_voters_keeps_every_promise_in_the_scenario(string name)
    {
        var broken = VoterChangeScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    [Theory]
    [InlineData(null, 1), InlineData(null, 2), InlineData("slow-feed", 3)]
    public void A_seed_of_whole_hosts_repeats_bit_for_bit(string? theme, int seed)
    {
        var (first, second) = (new Trace(), new Trace());
        new ShellRun(ShellPlan.FromSeed(seed, theme), first).Run();
        new ShellRun(ShellPlan.FromSeed(seed, theme), second).Run();
        Assert.True(first.Count > 500);
        Assert.Equal(first.All(), second.All());
    }
}
