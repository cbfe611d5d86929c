using OrleansKv.Simulation.Shares;

namespace OrleansKv.Simulation;

public sealed class SafetyTests(Xunit.Abstractions.ITestOutputHelper output)
{
    public static TheoryData<string?> ThemeNames => new([null, .. Themes.All.Keys.Order()]);

    [SkippableTheory]
    [MemberData(nameof(ThemeNames))]
    public void Every_promise_is_kept_in_each_theme(string? theme) =>
        Search.OfProtocol().Run(theme, usually: 2, inLongRuns: 500);

    [SkippableTheory, Tier(2)]
    [InlineData("handovers", 10), InlineData("ring-clears", 10)]
    [InlineData(null, 1000), InlineData("system-keys", 200), InlineData(ValueChanges.Theme, 45)]
    public void Whatever_happens_every_promise_is_kept(string? theme, int seeds) =>
        Search.OfProtocol().Run(theme, seeds, inLongRuns: 3000);

    [SoakFact, Trait("OnRequest", "soak")]
    public void Every_promise_is_kept_for_the_chosen_duration() => Search.OfProtocol().Soak(Themes.All.Keys);

    [Fact]
    public void A_seed_repeats_bit_for_bit()
    {
        var (first, second) = (new Trace(), new Trace());
        for (var seed = 1; seed <= 5; seed++)
        {
            new SeedRun(Plan.FromSeed(seed), first).Run();
            new SeedRun(Plan.FromSeed(seed), second).Run();
        }
        Assert.True(first.Count > 2000);
        Assert.Equal(first.All(), second.All());
    }

    /// <summary>A run in which nothing happens proves nothing.</summary>
    [Fact, Tier(2)]
    public void Clients_learn_how_most_of_their_operations_ended_and_never_how_some_did()
    {
        var (known, all) = (0, 0);
        for (var seed = 1; seed <= 50; seed++)
        {
            var run = new SeedRun(Plan.FromSeed(seed));
            run.Run();
            (known, all) = (known + run.World.History.Known, all + run.World.History.Count);
        }
        output.WriteLine($"{known} of {all} operations have a known end");
        Assert.InRange(known, all / 4, all - all / 100);
    }
}

/// <summary>What random runs are too rare to meet.</summary>
public sealed class ScenarioTests
{
    [Fact]
    public void A_change_proposed_twice_is_looked_up_by_its_lowest_revision() =>
        Assert.Null(LowestRevision.Check(1));

    [Fact]
    public void An_answer_under_a_newer_epoch_is_not_counted_under_the_older_one() =>
        Assert.Null(MixedEpochs.Check(1));
}

/// <summary>Snapshot listings (rules R200 to R204).</summary>
public sealed class SnapshotListingTests
{
    public static TheoryData<string> Scenarios => [.. Shells.SnapshotScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name) =>
        Assert.Null(Shells.SnapshotScenarios.CheckTheme(1, name));
}

/// <summary>Replicas that are compared by digests (rules R129 and R140).</summary>
public sealed class DigestTests
{
    public static TheoryData<string> Scenarios => [.. Shells.DigestScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name) =>
        Assert.Null(Shells.DigestScenarios.CheckTheme(1, name));

    /// <summary>Every third seed has disks that know the digest of all their rows.</summary>
    [Theory]
    [InlineData("same-keys")]
    [InlineData("equal-digests")]
    public void Voters_are_changed_by_the_digest_of_all_rows(string name) =>
        Assert.Null(Shells.VoterChangeScenarios.CheckTheme(3, name));
}

/// <summary>Keys that need no prepare (rules R56 to R58, and R127).</summary>
public sealed class ShareTests
{
    public static TheoryData<string> Scenarios => [.. Shells.ShareScenarios.All.Keys];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_ends_as_the_rules_say(string name) => Assert.Null(Shells.ShareScenarios.CheckTheme(1, name));

    [Theory, InlineData(null), InlineData(ShareWalk.NewKeys), InlineData(ShareWalk.OfApplications)]
    public void No_order_of_steps_loses_a_key_that_began_under_a_share_term(string? theme) => Walk(theme, 30, 30);

    [Theory, Tier(2), InlineData(null), InlineData(ShareWalk.NewKeys), InlineData(ShareWalk.OfApplications)]
    public void No_rare_order_of_steps_loses_such_a_key(string? theme) => Walk(theme, 1000, 100_000);

    private static void Walk(string? theme, int usually, int inLongRuns)
    {
        var (first, count) = Seeds.Asked(usually, inLongRuns);
        var (claims, ofValues) = (0L, 0L);
        for (var seed = first; seed < first + count; seed++)
        {
            var walk = new ShareWalk(seed, theme);
            if (Record.Exception(walk.Run) is not null) Assert.Fail(ShareWalk.CheckTheme(seed, theme));
            (claims, ofValues) = (claims + walk.Claims.All, ofValues + walk.Claims.OfValues);
        }
        Report.Line($"walks from seed {first}: {count} seeds, {claims} claims, {ofValues} of them of a value");
        Assert.True(Seeds.AreChosen || (claims > count / 2 && (theme is not null || ofValues > count / 10)));
    }
}
