using OrleansKv.Backups;
using OrleansKv.Engine;
using OrleansKv.Replication.Hosts;
using OrleansKv.Replication.Support;

namespace OrleansKv.Replication.Snapshots;

/// <summary>Backups of whole hosts, over their real streams.</summary>
public sealed class SnapshotHostTests
{
    private static readonly Caller Admin = new(Grant.Everything("test"), new());

    [Fact]
    public async Task Any_node_reads_on_in_a_snapshot_which_ends_with_its_last_page_or_with_a_restart()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        foreach (var key in new[] { "_/apps/shop/k", "a", "z" }) await SetAsync(cluster, key, "1");
        var first = await ReadAsync(cluster, "A", "", null);
        foreach (var key in new[] { "_/apps/shop/k", "m", "z" }) await SetAsync(cluster, key, "2");
        var (page, found) = (first, new List<string>());
        for (var turn = 0; page is SnapshotPage.Read(var records, var end); turn++)
        {
            found.AddRange(records.Decode().Select(entry => Rows.Shown(entry.Key, entry.Value)));
            page = end.Cursor is null ? null : await ReadAsync(cluster, $"{"BCA"[turn % 3]}", "", end.Cursor);
        }
        Assert.Equal(["a=1", "z=1", "_/apps/shop/k=1"], found);
        await Poll.UntilAsync("all are freed", () => cluster.Hosts.Values.All(h => h.Replica.Snapshots.Count == 0));

        var cursor = Assert.IsType<SnapshotPage.Read>(await ReadAsync(cluster, "A", "", null)).End.Cursor;
        await cluster.StopAsync("A");
        await cluster.StartAsync("A");
        await cluster.ReadyAsync("A", "B", "C");
        var lost = Assert.IsType<SnapshotPage.Failed>(await ReadAsync(cluster, "B", "", cursor));
        Assert.StartsWith("A no longer has the snapshot", lost.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_snapshots_of_one_reader_leave_room_for_another_reader_and_for_an_admin()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B");
        var host = cluster["A"];
        using var engine = new StoreEngine(host.Store, host.Watches, host.Ids, new(), TimeProvider.System);
        for (var reader = 0; reader < 3; reader++)
        {
            var cut = 0L;
            for (var i = 0; i < 4; i++) cut = await TakeAsync(Admin with { Grant = new($"{reader}", Role.Read, []) });
            Assert.EndsWith("4 snapshots for this token.", RefusalAtPeer(cut + 1));
        }
        Assert.EndsWith("without the role 'admin'.", RefusalAtPeer(Replicas.CutIds.CallerOf("another") + 1));
        await TakeAsync(Admin);

        async Task<long> TakeAsync(Caller caller) => SnapshotCursor.Parse(
            (await engine.ReadSnapshotAsync(caller, "", null, 1, false, default)).OrThrow().End.Cursor!)!.Cut;

        string? RefusalAtPeer(long id) => cluster["B"].Replica.Snapshots.Take(
            new(id, default) { ConfigurationEpoch = host.Replicas.Quorum.ConfigurationEpoch });
    }

    [Fact]
    public async Task A_cursor_of_the_whole_store_shows_nothing_outside_a_prefix()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        foreach (var key in new[] { "_/apps/other/k", "_/apps/shop/k", "a" }) await SetAsync(cluster, key, "1");
        foreach (var (prefix, expected) in new[] { ("_/apps/shop/", "_/apps/shop/k"), ("_", null) })
        {
            var whole = Assert.IsType<SnapshotPage.Read>(await ReadAsync(cluster, "A", "", null)).End.Cursor!;
            var moved = SnapshotCursor.Parse(whole)! with { InApplications = true, From = "" };
            var page = Assert.IsType<SnapshotPage.Read>(await ReadAsync(cluster, "A", prefix, $"{moved}"));
            Assert.Equal(expected, page.Records.Decode().SingleOrDefault()?.Key.Text);
        }
    }

    [Fact]
    public async Task The_engine_writes_a_backup_of_one_instant_whose_floor_covers_deleted_keys()
    {
        using var folder = new TempFolder();
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        foreach (var key in new[] { "_/apps/shop/k", "a", "gone", "gone", "gone" }) await SetAsync(cluster, key, "1");
        var deleted = Assert.IsType<Outcome.Committed>(await cluster.DeleteAsync("A", "gone"));
        using var engine = new StoreEngine(
            cluster["B"].Store, cluster["B"].Watches, cluster["B"].Ids, new(), TimeProvider.System);
        foreach (var (application, keys) in new[] { (null, 2), ("shop", 1) })
        {
            using var writer = new Backups.BackupWriter(folder["backup"]);
            var header = await engine.BackupAsync(
                Admin with { Application = application }, writer, Guid.Empty, replace: true, default);
            Assert.Equal((BackupHeader.PointInTime, keys), (header.Version, (int)header.Totals.Keys));
            Assert.True(header.Totals.HighestRevision >= deleted.Revision);
        }
    }

    private static async Task SetAsync(HostCluster cluster, string key, string text) =>
        Assert.IsType<Outcome.Committed>(await cluster["A"].Store
            .ChangeAsync(Rows.Named(key), Change.Set(cluster["A"].Ids.Next(), Bench.Text(text)), default));

    private static async Task<SnapshotPage?> ReadAsync(HostCluster cluster, string at, string prefix, string? cursor) =>
        await cluster[at].Store
            .ReadSnapshotAsync(prefix, SnapshotCursor.Parse(cursor ?? ""), 1, default).AsTask().Soon();
}
