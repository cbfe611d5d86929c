using OrleansKv.Consensus;

namespace OrleansKv.Simulation;

/// <summary>
/// Many seeds of each theme of whole hosts. A run in which nothing happens proves nothing, so the tests also check that
/// the seeds reach what their theme is about.
/// </summary>
[Tier(2)]
public sealed class ThemeTests
{
    [SkippableFact, Trait("Part", "hosts")]
    public void Whole_hosts_keep_every_promise_whatever_happens()
    {
        var (known, all) = (0, 0);
        Search.OfHosts(world => (known, all) = (known + world.History.Known, all + world.History.Count))
            .Run(null, usually: 100, inLongRuns: 500);
        Demand(known >= all / 3 && known <= all - (all / 100), $"{known} of {all} operations have a known end");
    }

    [SkippableTheory, Trait("Part", "hosts")]
    [InlineData("lossy", 2, 20), InlineData("impostors", 2, 20), InlineData("deletes", 2, 20)]
    [InlineData("missed", 2, 20), InlineData("backward", 2, 20), InlineData("damaged", 10, 500)]
    [InlineData("floors", 10, 300), InlineData("system-keys", 10, 300), InlineData("clocks", 25, 1000)]
    [InlineData("lists", 5, 600), InlineData("cleared-lists", 5, 600), InlineData("pages", 5, 600)]
    [InlineData(ValueChanges.Theme, 5, 300), InlineData("watches", 4, 1000)]
    [InlineData("full-watches", 4, 300), InlineData("leases", 3, 300), InlineData("stranded-clears", 4, 300)]
    [InlineData("overdue", 6, 300), InlineData("watched-leases", 2, 100)]
    public void Whole_hosts_keep_every_promise_in_the_theme(string theme, int usually, int inLongRuns) =>
        Search.OfHosts().Run(theme, usually, inLongRuns);

    [SkippableFact, Trait("Part", "hosts")]
    public void A_node_that_returns_with_stranded_writes_destroys_nothing()
    {
        var stranded = new List<int>();
        Search.OfHosts(world => stranded.Add(world.Stranding.StrandedWrites))
            .Run("stranded", usually: 8, inLongRuns: 500);
        Demand(stranded.Sum() >= stranded.Count, $"{stranded.Sum()} writes were stranded");
    }

    /// <summary>Although its owner fails, and the key forgets its id (rules R60 and R68 to R70).</summary>
    [SkippableTheory, Trait("Part", "owners")]
    [InlineData("repeats", 10), InlineData("owners", 8)]
    [InlineData("repeats-and-steps", 4)]
    [InlineData("owners-and-clocks", 3), InlineData("owners-and-clears", 3), InlineData("owners-and-erasing", 3)]
    public void A_change_that_is_repeated_is_applied_at_most_once(string theme, int seeds) =>
        Search.OfHosts().Run(theme, seeds, inLongRuns: 500);

    /// <summary>Beside majority reads, with two activations of a key, and with views that disagree.</summary>
    [SkippableTheory, Trait("Part", "owners")]
    [InlineData("grains", 12), InlineData("grains-and-clears", 3), InlineData("grains-and-changes", 2)]
    public void Gets_through_grains_are_linearizable(string theme, int seeds)
    {
        var answered = 0;
        Search.OfHosts(world => answered += world.GrainReads).Run(theme, seeds, inLongRuns: 500);
        Demand(answered > 0, $"grains were asked for {answered} gets");
    }

    [SkippableTheory, Trait("Part", "voters")]
    [InlineData("upgrade", 8), InlineData("upgrade-and-nodes", 4)]
    public void Whole_hosts_keep_every_promise_while_they_raise_their_level(string theme, int seeds)
    {
        var raised = 0;
        Search.OfHosts(world => raised += world.Nodes.Count(node => node.Disk.Content.Level == FeatureLevel.Latest))
            .Run(theme, seeds, inLongRuns: 200);
        Demand(raised >= seeds, $"{raised} disks have reached the latest level");
    }

    /// <summary>Each disk may be lost in turn, under load and in trouble, and the old ones come back.</summary>
    [SkippableFact, Trait("Part", "voters")]
    public void Whole_hosts_keep_every_promise_while_disks_are_replaced()
    {
        var (replaced, back) = (0, 0);
        Search.OfHosts(world => (replaced, back) = (replaced + world.Operator.Replaced, back + world.Copies.Count))
            .Run("replaced", usually: 25, inLongRuns: 500);
        Demand(replaced >= 7 && back > 0, $"{replaced} disks were replaced, and {back} of the old ones came back");
    }

    /// <remarks>Rules R172 and R173.</remarks>
    [SkippableTheory, Trait("Part", "voters")]
    [InlineData("old-disks"), InlineData("copied-folders")]
    public void An_old_disk_or_a_diverged_copy_changes_no_voter(string theme)
    {
        var started = new List<int>();
        Search.OfHosts(world => started.Add(Math.Max(world.Copies.Count, world.Copier.Started)))
            .Run(theme, usually: 8, inLongRuns: 300);
        Demand(started.Sum() >= started.Count / 4, $"{started.Sum()} old disks or copies were started");
    }

    /// <remarks>Rules R41 and R174.</remarks>
    [SkippableFact, Trait("Part", "voters")]
    public void An_operator_who_follows_the_messages_restores_service()
    {
        var edits = 0;
        Search.OfHosts(world => edits += world.Shrinker.FileEdits).Run("shrinking", usually: 10, inLongRuns: 300);
        Demand(edits > 0, $"the cluster file was edited {edits} times");
    }

    /// <remarks>Rules R186 and R187.</remarks>
    [SkippableFact, Trait("Part", "voters")]
    public void An_operator_who_mixes_up_the_folders_of_two_voters_loses_nothing()
    {
        var refusals = 0;
        Search.OfHosts(world => refusals += world.Mistaken.Refusals)
            .Run("mixed-up-folders", usually: 6, inLongRuns: 300);
        Demand(refusals > 0, $"{refusals} replacements were refused");
    }

    /// <summary>One to five voters among up to eight nodes (rules R71 to R78).</summary>
    [SkippableTheory, Trait("Part", "voters")]
    [InlineData("changes", 16), InlineData("new-keys-changes", 2)]
    public void Whole_hosts_keep_every_promise_while_voters_are_changed(string theme, int seeds)
    {
        var reached = new List<int>();
        Search.OfHosts(world => reached.Add(world.Changer.Reached)).Run(theme, seeds, inLongRuns: 500);
        Demand(reached.Sum() >= reached.Count / 2, $"{reached.Sum()} changes of the voters were completed");
    }

    /// <summary>Most new keys need no prepare (rule R56).</summary>
    [SkippableTheory, Trait("Part", "new-keys")]
    [InlineData("new-keys", 12), InlineData("new-keys-replaced", 6)]
    public void Whole_hosts_keep_every_promise_of_keys_that_are_created_and_erased_again(string theme, int seeds)
    {
        var claims = 0;
        Search.OfHosts(world => claims += world.Witness.Claims).Run(theme, seeds, inLongRuns: 1000);
        Demand(claims > 8 * seeds, $"{claims} first accepts without a prepare were stored");
    }

    /// <remarks>Rule R210.</remarks>
    [SkippableTheory, Trait("Part", "new-keys")]
    [InlineData("bulk", 6), InlineData("bulk-changes", 4)]
    public void Bulk_writes_are_linearizable(string theme, int seeds)
    {
        var commits = 0;
        Search.OfHosts(world => commits += world.BulkCommits).Run(theme, seeds, inLongRuns: 300);
        Demand(commits > seeds, $"{commits} changes were committed in bulk");
    }

    /// <remarks>Rules R79 to R85.</remarks>
    [SkippableTheory, Trait("Part", "backups")]
    [InlineData("backups", 3), InlineData("cleared-backups", 6), InlineData("transaction-backups", 2)]
    [InlineData("changing-backups", 5), InlineData("replaced-backups", 6)]
    public void Every_backup_is_one_instant(string theme, int seeds)
    {
        var (complete, disputed) = (0, 0);
        Search.OfHosts(world =>
        {
            complete += world.Backups.Complete;
            disputed += world.Backups.Disputed;
        }).Run(theme, seeds, inLongRuns: 500);
        Demand(disputed > 0, $"{complete} backups were checked; the snapshots of {disputed} disagreed");
    }

    /// <remarks>Rules R200 to R204.</remarks>
    [SkippableTheory, Trait("Part", "backups")]
    [InlineData("snapshots", 5), InlineData("snapshots-with-a-dead-node", 4), InlineData("snapshots-and-clears", 3)]
    [InlineData("snapshots-and-erasing", 3), InlineData("snapshots-and-nodes", 3)]
    public void Snapshot_listings_are_strictly_serializable(string theme, int seeds)
    {
        var runs = new List<(int Complete, int Disputed, bool IsUndecided)>();
        Search.OfHosts(world =>
                runs.Add((world.Snapshots.Complete, world.Snapshots.Disputed, world.Transactions.IsUndecided)))
            .Run(theme, seeds, inLongRuns: 300);
        var (disputed, undecided) = (runs.Sum(run => run.Disputed), runs.Count(run => run.IsUndecided));
        Demand(
            disputed >= runs.Count && undecided * 100 <= runs.Count,
            $"{runs.Sum(run => run.Complete)} listings were checked, of which {disputed} began while the replicas "
            + $"differed; {undecided} of {runs.Count} histories were undecided");
    }

    [SkippableTheory, Trait("Part", "transactions")]
    [InlineData("transactions", 10), InlineData("transactions-and-clears", 5), InlineData("transactions-and-nodes", 3)]
    [InlineData("transaction-leases", 3)]
    public void Transactions_are_strictly_serializable(string theme, int seeds)
    {
        var runs = new List<(int Commits, bool IsUndecided)>();
        Search.OfHosts(world => runs.Add((world.Transactions.Commits, world.Transactions.IsUndecided)))
            .Run(theme, seeds, inLongRuns: 1000);
        var commits = runs.Sum(run => run.Commits);
        var undecided = runs.Count(run => run.IsUndecided);
        Demand(
            commits >= runs.Count && undecided * 100 <= runs.Count,
            $"{commits} transactions with several writes were acknowledged; {undecided} histories undecided");
    }

    private static void Demand(bool isReached, string figures)
    {
        Report.Line(figures);
        if (!Seeds.AreChosen) Assert.True(isReached, figures);
    }
}
