using OrleansKv.Simulation.Shells;

namespace OrleansKv.Simulation;

/// <summary>The product's own shells, whole hosts of them, under one seed.</summary>
public sealed class ShellTests(Xunit.Abstractions.ITestOutputHelper output)
{
    private readonly Search _search = new(
        "whole hosts",
        seed => new ShellRun(ShellPlan.FromSeed(seed, Seeds.Theme)),
        seed => ShellRun.Check(ShellPlan.FromSeed(seed, Seeds.Theme)),
        themes: ShellThemes.All.Keys);

    private readonly Search _replacing = new(
        "whole hosts whose disks are replaced",
        seed => new ShellRun(ShellPlan.FromSeed(seed, "replaced")),
        seed => ShellRun.Check(ShellPlan.FromSeed(seed, "replaced")));

    [Fact]
    public void Whole_hosts_keep_every_promise_whatever_happens() => _search.Run(usually: 100, inLongRuns: 500);

    [SoakFact, Trait("OnRequest", "soak")]
    public void Whole_hosts_keep_every_promise_for_the_chosen_duration() => _search.Soak();

    /// <summary>Without this test, only the negative controls would run these themes.</summary>
    [Theory]
    [InlineData("lossy"), InlineData("impostors"), InlineData("deletes"), InlineData("missed"), InlineData("backward")]
    public void Whole_hosts_keep_every_promise_in_a_rare_theme(string theme) =>
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme))).Run(usually: 2, inLongRuns: 20);

    /// <summary>Each disk may be lost in turn, under load and in trouble, and the old ones come back.</summary>
    [Fact]
    public void Whole_hosts_keep_every_promise_while_disks_are_replaced() =>
        _replacing.Run(usually: 15, inLongRuns: 500);

    /// <summary>One to five voters among up to eight nodes (rules R71 to R78).</summary>
    [Theory]
    [InlineData("changes", 8)]
    [InlineData("new-keys-changes", 2)]
    public void Whole_hosts_keep_every_promise_while_voters_are_changed(string theme, int seeds)
    {
        var (runs, reached) = (0, 0);
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme)),
            run => (runs, reached) = (runs + 1, reached + ((ShellRun)run).World.Changer.Reached))
            .Run(usually: seeds, inLongRuns: 500);
        Report.Line($"{reached} changes of the voters were completed");
        Assert.True(reached >= runs / 2 || Seeds.AreChosen);
    }

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_change_of_the_voters_keeps_every_promise_in_the_scenario(string name)
    {
        var broken = VoterChangeScenarios.CheckTheme(1, name);
        Assert.True(broken is null, broken);
    }

    public static TheoryData<string> Scenarios => [.. VoterChangeScenarios.All.Keys];

    [Fact]
    public void Whole_hosts_keep_every_revision_above_the_floor_of_a_clear() =>
        new Search(
            "whole hosts with revision floors",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "floors")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "floors"))).Run(usually: 10, inLongRuns: 300);

    /// <summary>Most new keys need no prepare (rule R56).</summary>
    [Fact]
    public void Whole_hosts_keep_every_promise_of_keys_that_are_created_and_erased_again_and_again()
    {
        var claims = 0;
        new Search(
            "whole hosts with new keys",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "new-keys")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "new-keys")),
            run => claims += ((ShellRun)run).World.Witness.Claims).Run(usually: 12, inLongRuns: 1000);
        Report.Line($"{claims} first accepts without a prepare were stored");
        Assert.True(claims > 100 || Seeds.AreChosen || Seeds.Theme is not null);
    }

    [Fact]
    public void Whole_hosts_keep_every_promise_of_new_keys_while_disks_are_replaced() =>
        new Search(
            "whole hosts with new keys whose disks are replaced",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "new-keys-replaced")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "new-keys-replaced"))).Run(usually: 6, inLongRuns: 1000);

    /// <summary>Fewer than half of the clocks are hours off, and jump.</summary>
    [Fact]
    public void Whole_hosts_expire_keys_by_the_clocks_of_a_majority() =>
        new Search(
            "whole hosts with wrong clocks",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "clocks")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "clocks"))).Run(usually: 25, inLongRuns: 1000);

    /// <summary>Although the key forgets the ids of its changes while they are repeated (rule R60).</summary>
    [Fact]
    public void Whole_hosts_apply_a_repeat_that_says_its_age_at_most_once() =>
        new Search(
            "whole hosts with repeats",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "repeats")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "repeats"))).Run(usually: 10, inLongRuns: 500);

    /// <summary>Although its owner fails, and the key forgets its id (rules R68 to R70).</summary>
    [Theory]
    [InlineData("owners", 8)]
    [InlineData("owners-and-clocks", 3)]
    [InlineData("owners-and-clears", 3)]
    [InlineData("owners-and-erasing", 3)]
    public void Whole_hosts_apply_a_change_that_a_node_repeats_at_most_once(string theme, int seeds) =>
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme))).Run(usually: seeds, inLongRuns: 500);

    /// <summary>Although scans skip deleted keys, and clears sweep the stores (rules R63 to R65).</summary>
    [Theory]
    [InlineData("lists")]
    [InlineData("cleared-lists")]
    [InlineData("pages")]
    [InlineData("cleared-pages")]
    public void Whole_hosts_list_every_key_as_a_read_would_show_it(string theme) =>
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme))).Run(usually: 5, inLongRuns: 600);

    /// <remarks>Rules R79 to R85.</remarks>
    [Theory]
    [InlineData("backups", 3)]
    [InlineData("cleared-backups", 2)]
    [InlineData("transaction-backups", 2)]
    [InlineData("changing-backups", 2)]
    [InlineData("replaced-backups", 2)]
    public void Every_backup_of_whole_hosts_is_one_instant(string theme, int seeds)
    {
        var (complete, disputed) = (0, 0);
        new Search(
            $"whole hosts with {theme}",
            seed => new ShellRun(ShellPlan.FromSeed(seed, theme)),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, theme)),
            run =>
            {
                complete += ((ShellRun)run).World.Backups.Complete;
                disputed += ((ShellRun)run).World.Backups.Disputed;
            }).Run(usually: seeds, inLongRuns: 500);
        Report.Line($"{complete} backups were checked; the snapshots of {disputed} disagreed");
        Assert.True(disputed > 0 || Seeds.AreChosen || Seeds.Theme is not null);
    }

    [Fact]
    public void Whole_hosts_keep_system_keys_through_clears_and_replacements() =>
        new Search(
            "whole hosts with a system key",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "system-keys")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "system-keys"))).Run(usually: 10, inLongRuns: 300);

    /// <summary>Under load and in trouble, and nothing else is reported.</summary>
    [Fact]
    public void Whole_hosts_find_and_repair_exactly_the_entry_that_was_altered() =>
        new Search(
            "whole hosts that compare their replicas",
            seed => new ShellRun(ShellPlan.FromSeed(seed, "damaged")),
            seed => ShellRun.Check(ShellPlan.FromSeed(seed, "damaged"))).Run(usually: 10, inLongRuns: 500);

    /// <summary>A run in which nothing happens proves nothing.</summary>
    [Fact]
    public void Clients_of_whole_hosts_learn_how_most_operations_ended_and_never_how_some_did()
    {
        var (known, all) = (0, 0);
        for (var seed = 1; seed <= 20; seed++)
        {
            var run = new ShellRun(ShellPlan.FromSeed(seed));
            run.Run();
            (known, all) = (known + run.World.History.Known, all + run.World.History.Count);
        }
        output.WriteLine($"{known} of {all} operations have a known end");
        Assert.InRange(known, all / 3, all - all / 100);
    }

    [Fact]
    public void Disks_are_replaced_and_old_ones_come_back()
    {
        var (replaced, back, seed) = (0, 0, 0);
        while (back < 2 && ++seed <= 100)
        {
            var run = new ShellRun(ShellPlan.FromSeed(seed, "replaced"));
            run.Run();
            (replaced, back) = (replaced + run.World.Operator.Replaced, back + run.World.Copies.Count);
        }
        output.WriteLine($"in {seed} runs {replaced} disks were replaced, and {back} of the old ones came back");
        Assert.True(replaced >= seed / 2 && back >= 2);
    }

    [Fact]
    public void A_seed_of_whole_hosts_repeats_bit_for_bit()
    {
        var (first, second) = (new Trace(), new Trace());
        for (var seed = 1; seed <= 5; seed++)
        {
            new ShellRun(ShellPlan.FromSeed(seed), first).Run();
            new ShellRun(ShellPlan.FromSeed(seed), second).Run();
        }
        Assert.True(first.Count > 10_000);
        Assert.Equal(first.All(), second.All());
    }
}
