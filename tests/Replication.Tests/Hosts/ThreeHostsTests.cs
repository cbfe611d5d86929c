using OrleansKv.Consensus;

namespace OrleansKv.Replication.Hosts;

/// <summary>Whole nodes without their API, over real streams.</summary>
public sealed class ThreeHostsTests
{
    [Fact]
    public async Task Three_empty_nodes_form_one_cluster_and_each_serves_what_another_wrote()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        Assert.Single(cluster.Hosts.Values.Select(host => host.Status.ClusterId).Distinct());
        foreach (var at in new[] { "A", "B", "C" })
        {
            Assert.IsType<Outcome.Committed>(await cluster.SetAsync(at, $"by-{at}", at));
            foreach (var reader in new[] { "A", "B", "C" })
                Assert.Equal(at, await cluster.GetAsync(reader, $"by-{at}"));
        }
        Assert.Empty(cluster.Fatal);
    }

    [Fact]
    public async Task A_count_leaves_out_the_keys_that_have_just_expired()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        var host = cluster["B"];
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => WriteAsync($"k/{i}", ttl: 50)));
        var expiry = host.StoreTime.OwnUnixNow + 50;
        await WriteAsync("k/kept", ttl: 0);
        await Poll.UntilAsync("they have expired", () => host.StoreTime.Median.Earliest > expiry);
        var counted = await host.Store.ListAsync(new("k/", null, 1) { Mode = ListMode.Count }, default);
        Assert.Equal(1, counted.Count);

        async Task WriteAsync(string key, int ttl)
        {
            Assert.IsType<Outcome.Committed>(await cluster.SetAsync("A", key, "v", ttl));
            await Poll.UntilAsync("B has stored it", () => host.Replica.ReadLocal(Key.From(key)) is not null);
        }
    }

    [Fact]
    public async Task Puts_that_have_waited_longer_than_their_time_to_live_do_not_expire_each_other()
    {
        const int Puts = 100;
        await using var cluster = await HostCluster.FormedAsync("A");
        var host = cluster["A"];
        await cluster.SetAsync("A", "k", "old", ttl: 1);
        var expiry = host.StoreTime.OwnUnixNow + 1;
        await Poll.UntilAsync("it has expired", () => host.StoreTime.Median.Earliest > expiry);
        var puts = await Task.WhenAll(Enumerable.Range(0, Puts).Select(_ => cluster.SetAsync("A", "k", "v", ttl: 1)));

        // Each expiry takes a revision.
        Assert.InRange(puts.Max(put => Assert.IsType<Outcome.Committed>(put).Revision), Puts, Puts * 3 / 2);
    }

    [Fact]
    public async Task A_cluster_of_one_serves_by_itself()
    {
        await using var cluster = await HostCluster.FormedAsync("A");
        Assert.IsType<Outcome.Committed>(await cluster.SetAsync("A", "k", "v"));
        Assert.Equal("v", await cluster.GetAsync("A", "k"));
    }

    [Fact, Tier(2)]
    public async Task A_node_that_was_away_catches_up_with_thousands_of_keys_deletes_and_a_clear()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        for (var i = 0; i < 100; i++) await cluster.SetAsync("A", $"before-{i}", "x");
        await cluster.StopAsync("C");
        Assert.IsType<Outcome.Committed>(
            await cluster["A"].Store.ClearAsync(0, CancellationToken.None).AsTask().Soon());
        foreach (var part in Enumerable.Range(0, 3000).Chunk(100))
            AllCommitted(await Task.WhenAll(
                part.Select(i => cluster.SetAsync(i % 2 == 0 ? "A" : "B", $"k{i}", $"{i}"))));
        foreach (var part in Enumerable.Range(0, 300).Chunk(100))
            AllCommitted(await Task.WhenAll(part.Select(i => cluster.DeleteAsync("B", $"k{i * 10}"))));
        await cluster.StartAsync("C");
        await CaughtUpAsync(cluster, "C");
        for (var i = 0; i < 3000; i++)
            Assert.Equal(
                i % 10 == 0 ? null : $"{i}", await cluster.GetAsync("C", $"k{i}", Consistency.Local));
        Assert.Null(await cluster.GetAsync("C", "before-1", Consistency.Local));

        static void AllCommitted(Outcome[] results) =>
            Assert.All(results, result => Assert.IsType<Outcome.Committed>(result));
    }

    /// <remarks>docs/internals/protocol/deletion.md, rule R24.</remarks>
    [Fact]
    public async Task A_clear_that_names_its_epoch_is_repeated_at_any_node_without_deleting_what_came_after_it()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.SetAsync("A", "before", "x");
        var begun = Assert.IsType<Outcome.Committed>(
            await cluster["A"].Store.BeginClearAsync(CancellationToken.None).Soon());
        Assert.Equal("x", await cluster.GetAsync("B", "before"));
        Assert.IsType<Outcome.Committed>(await ClearAsync("B", begun.Revision));
        Assert.Null(await cluster.GetAsync("A", "before"));
        await Poll.UntilAsync("C knows the clear", () => cluster["C"].Services.Terms.Epoch > 1);
        await cluster.SetAsync("C", "after", "y");
        foreach (var at in new[] { "A", "B", "C" })
            Assert.Equal(new Outcome.Committed(begun.Revision + 1, false), await ClearAsync(at, begun.Revision));
        Assert.Equal("y", await cluster.GetAsync("A", "after"));
        Assert.IsType<Outcome.NotApplied>(await ClearAsync("A", long.MaxValue));

        Task<Outcome> ClearAsync(string at, long epoch) =>
            cluster[at].Store.ClearEpochAsync(epoch, CancellationToken.None).AsTask().Soon();
    }

    /// <remarks>docs/internals/protocol/owners.md, Share terms.</remarks>
    [Fact]
    public async Task A_new_key_needs_no_prepare_at_its_owner_also_after_a_clear()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await BeginsWithAnAcceptAsync("before");
        Assert.IsType<Outcome.Committed>(
            await cluster["B"].Store.ClearAsync(0, CancellationToken.None).AsTask().Soon());
        // A change that meets a clear has an unknown outcome.
        await Poll.UntilAsync("A knows of the clear", () => cluster["A"].Services.Terms.Epoch > 1);
        await BeginsWithAnAcceptAsync("after");

        async Task BeginsWithAnAcceptAsync(string prefix)
        {
            var keys = Enumerable.Range(0, 10_000).Select(i => $"{prefix}-{i}")
                .Where(key => Rendezvous.Owner(key, [new(1), new(2), new(3)]) == new NodeId(1)).GetEnumerator();
            await Poll.UntilAsync("a key is created without a prepare", async () =>
            {
                var prepared = Prepares();
                Assert.True(keys.MoveNext());
                Assert.IsType<Outcome.Committed>(await cluster.SetAsync("A", keys.Current, "v"));
                Assert.Equal("v", await cluster.GetAsync("C", keys.Current));
                return Prepares() == prepared;
            });
        }

        long Prepares() => cluster["A"].Services.Rounds.Read().Single(count => count.Tags[0].Value is "prepare").Value;
    }

    /// <summary>One key has a tombstone, one a proposer with a term, one is new; a replica misses the clear.</summary>
    /// <remarks>docs/internals/protocol/deletion.md, rule R42.</remarks>
    [Fact, Trait("Tier", "2")]
    public async Task After_a_clear_with_a_floor_every_revision_is_above_it_whichever_two_replicas_answer()
    {
        const long Floor = 5000;
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        foreach (var key in new[] { "deleted", "held" }) await cluster.SetAsync("A", key, "v");
        await cluster.DeleteAsync("A", "deleted");
        await cluster.StopAsync("C");
        Assert.IsType<Outcome.Committed>(
            await cluster["A"].Store.ClearAsync(Floor, CancellationToken.None).AsTask().Soon());
        await cluster.StopAsync("A");
        await cluster.StartAsync("C");
        await cluster.ReadyAsync("B", "C");
        foreach (var (node, key) in new[] { ("C", "deleted"), ("C", "held"), ("B", "new") })
        {
            // If catch-up repairs the key first, its blank takes one revision.
            var put = Assert.IsType<Outcome.Committed>(await cluster.SetAsync(node, key, "w"));
            Assert.InRange(put.Revision, Floor + 1, Floor + 2);
            Assert.True(put.Created);
        }
    }

    [Fact]
    public async Task The_lag_in_the_status_falls_to_zero_everywhere()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        for (var i = 0; i < 50; i++) await cluster.SetAsync("A", $"k{i}", "x");
        foreach (var name in new[] { "A", "B", "C" }) await CaughtUpAsync(cluster, name);
    }

    [Fact]
    public async Task A_majority_goes_on_without_the_third_and_one_alone_refuses()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.StopAsync("C");
        Assert.IsType<Outcome.Committed>(await cluster.SetAsync("A", "k", "v"));
        await cluster.StopAsync("B");
        var write = await cluster.SetAsync("A", "k", "w");
        Assert.True(write is Outcome.NotApplied or Outcome.Unknown, write.ToString());
        await cluster.StartAsync("B");
        await cluster.ReadyAsync("A", "B");
        Assert.True(await cluster.GetAsync("B", "k") is "v" or "w");
        Assert.IsType<Outcome.Committed>(await cluster.SetAsync("B", "k", "x"));
    }

    [Fact]
    public async Task A_node_whose_disk_was_replaced_never_votes_never_proposes_and_still_reads()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.SetAsync("A", "k", "v");
        await cluster.StopAsync("C");
        cluster.Disks["C"] = new(NodeId.Parse("C"), Guid.NewGuid());
        await cluster.StartAsync("C");
        await Poll.UntilAsync("C learns that it has no vote", () => cluster["C"].NoVoteReason is not null);
        Assert.False(cluster["C"].IsReady);
        Assert.IsType<Outcome.NotApplied>(await cluster.SetAsync("C", "k", "w"));
        Assert.IsType<Outcome.NotApplied>(
            await cluster["C"].Store.ClearAsync(0, CancellationToken.None).AsTask().Soon());
        await Poll.UntilAsync(
            "C reaches both", () => cluster["C"].Status.Nodes.Count(n => n.State is "up" or "not a voter") == 2);
        Assert.Equal("v", await cluster.GetAsync("C", "k"));
        await cluster.StopAsync("B");
        var write = await cluster.SetAsync("A", "k", "w");
        Assert.True(write is Outcome.NotApplied or Outcome.Unknown, write.ToString());
        Assert.Equal(0, cluster.Disks["C"].LastChange);
        Assert.Null(cluster.Disks["C"].Configuration);
        Assert.Equal(ReplicaState.Initial, cluster.Disks["C"].State);
    }

    [Fact]
    public async Task A_disk_that_is_replaced_is_filled_and_serves_with_either_of_the_others()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        for (var i = 0; i < 20; i++) await cluster.SetAsync("A", $"k{i}", $"{i}");
        await cluster.StopAsync("C");
        cluster.Disks["C"] = new(NodeId.Parse("C"), Guid.NewGuid());
        await cluster.StartAsync("C");
        await Poll.UntilAsync("it starts", async () => await cluster["A"].ReplaceAsync(NodeId.Parse("C")) is null);
        await cluster.ReadyAsync("A", "B", "C");
        await Poll.UntilAsync(
            "the change ends", () => cluster.Disks.Values.All(disk => disk.Configuration!.ConfigurationEpoch == 3));
        await cluster.StopAsync("A");
        for (var i = 0; i < 20; i++) Assert.Equal($"{i}", await cluster.GetAsync("C", $"k{i}"));
        Assert.IsType<Outcome.Committed>(await cluster.SetAsync("C", "k0", "new"));
        await cluster.StartAsync("A");
        await cluster.StopAsync("B");
        await cluster.ReadyAsync("A", "C");
        Assert.Equal("new", await cluster.GetAsync("A", "k0"));
    }

    [Fact, Tier(2)]
    public async Task The_status_says_how_much_a_new_disk_still_has_to_copy_and_how_long_it_takes()
    {
        const int Keys = 500;
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        foreach (var part in Enumerable.Range(0, Keys).Chunk(100))
            await Task.WhenAll(part.Select(i => cluster.SetAsync("A", $"k{i}", "0123456789")));
        await cluster.StopAsync("C");
        cluster.Disks["C"] = new(NodeId.Parse("C"), Guid.NewGuid());
        cluster.Disk = new(CatchUpRecordsPerSecond: 20);
        await cluster.StartAsync("C");
        Assert.Null(cluster["C"].Status.Fill);
        await Poll.UntilAsync("it starts", async () => await cluster["A"].ReplaceAsync(NodeId.Parse("C")) is null);
        await Poll.UntilAsync("an estimate", () => cluster["C"].Status.Fill is { SecondsLeft: > 0, Bytes: > 0 });
        var fill = cluster["C"].Status.Fill!;
        Assert.InRange(fill.Records + fill.RecordsLeft!.Value, Keys - 50, Keys + 50); // they are not of one moment
        Assert.InRange(fill.Bytes, 10, 20 * Keys); // at first both voters send the same records
        await cluster.StopAsync("C");
        cluster.Disk = new();
        await cluster.StartAsync("C");
        await cluster.ReadyAsync("A", "B", "C");
        Assert.Null(cluster["C"].Status.Fill);
    }

    [Fact]
    public async Task A_node_that_must_not_vote_keeps_an_empty_cluster_from_forming()
    {
        var hellos = new CountedHellos();
        await using var cluster = new HostCluster("A", "B") { Wire = hellos.Transport };
        await cluster.StartAsync("A", noVote: "it is only in memory");
        await cluster.StartAsync("B");
        // Two empty nodes form a cluster by the second or third hello, and send no more.
        await Poll.UntilAsync("they know each other", () =>
            (hellos.AnsweredBy("A") >= 6 && hellos.AnsweredBy("B") >= 6)
            || cluster.Disks.Values.Any(disk => disk.Configuration is not null));
        Assert.IsType<Outcome.NotApplied>(await cluster.SetAsync("B", "k", "v"));
        Assert.Null(cluster.Disks["A"].Configuration);
        Assert.Null(cluster.Disks["B"].Configuration);
        Assert.Contains("only in memory", cluster["A"].Status.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Peers_meet_again_after_every_restart()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B");
        for (var turn = 0; turn < 3; turn++)
        {
            await cluster.StopAsync("B");
            await Poll.UntilAsync("the break is noticed", () => !cluster["A"].Replicas.Links[1].IsReachable);
            await cluster.StartAsync("B");
            await cluster.ReadyAsync("A", "B");
            var write = await cluster.SetAsync("B", "k", $"{turn}");
            Assert.Equal(new Outcome.Committed(turn + 1, turn == 0), write);
        }
    }

    [Fact]
    public async Task A_listing_at_any_node_shows_what_was_written_at_another()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        for (var i = 0; i < 25; i++) await cluster.SetAsync("A", $"k{i:d2}", "x");
        await cluster.DeleteAsync("B", "k03");
        var listing = cluster["C"].Store.ListAsync(new("k", null, 10), CancellationToken.None);
        var page = await listing.AsTask().Soon();
        Assert.Equal(10, page.Keys.Count);
        Assert.Equal("k10", page.Cursor);
    }

    [Fact]
    public async Task A_cluster_file_with_fewer_nodes_than_the_disk_knows_makes_no_smaller_majority()
    {
        var (a, b) = (NodeId.Parse("A"), NodeId.Parse("B"));
        var id = Guid.NewGuid();
        await using var cluster = new HostCluster("A");
        cluster.Disks["A"].Commit(new()
        {
            Configuration = new(
                id, 1, [new(a, cluster.Disks["A"].Identity.DiskId), new(b, id)]),
        });
        await cluster.StartAsync("A");
        Assert.IsType<Outcome.NotApplied>(await cluster.SetAsync("A", "k", "v"));
        Assert.Contains("no address for the voter B", cluster["A"].Status.Problem, StringComparison.Ordinal);
    }

    private static Task CaughtUpAsync(HostCluster cluster, string at) => Poll.UntilAsync(
        $"{at} has caught up", () => cluster[at].Status.Nodes.All(n => n.Lag == 0 && n.CaughtUp == true));
}
