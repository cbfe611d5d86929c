using Microsoft.Extensions.Time.Testing;
using OrleansKv.Backups;
using OrleansKv.Engine;
using OrleansKv.Hosting.Backups;
using OrleansKv.Hosting.Options;
using OrleansKv.TestKit.Memory;

namespace OrleansKv.Hosting.Tests;

/// <summary>docs/backup.md, Automatic backups: hourly from midnight, of which two are kept.</summary>
public sealed class BackupScheduleTests : IDisposable
{
    private static readonly Guid Cluster = new("aaaaaaaa000000000000000000000000");

    private readonly TempFolder _folder = new();
    private readonly FakeTimeProvider _time = new();
    private readonly NotedLog _log = new();
    private readonly MemoryStore _store;
    private readonly StoreEngine _engine;
    private readonly NodeOptions _node;

    public BackupScheduleTests()
    {
        _engine = TestEngine.Over(_store = new(_time), _time);
        var addresses = new Dictionary<NodeId, NodeAddress> { [new(1)] = new("", "") };
        _node = new(new(1), Directory.CreateDirectory(_folder["data"]).FullName, addresses, new(), new(ReserveMiB: 1))
        {
            Backup = new(_folder["backups"], 3600, 2),
        };
    }

    private IEnumerable<string> Files =>
        Directory.GetFiles(_folder["backups"], "orleanskv-*").Order(StringComparer.Ordinal);

    public void Dispose()
    {
        _engine.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Restarts_and_other_nodes_add_no_backup_and_only_the_newest_stay()
    {
        for (var half = 0; half < 6; half++, _time.Advance(TimeSpan.FromMinutes(30)))
            foreach (var node in new byte[] { 1, 2 })
                await TickAsync(Start(_node with { Node = new(node) }));
        Assert.Equal([At(1), At(2)], Files);
        Assert.Equal(3, _log.Lines.Count);
    }

    [Fact]
    public async Task Without_a_snapshot_no_backup_is_written_rotated_out_or_counted()
    {
        var completed = 0;
        var node = new BackupSchedule(_node, _engine, _log, () => _store.Epoch, () => Task.FromResult(++completed));
        await PassHoursAsync(2, node);
        _store.TakesSnapshots = false;
        await PassHoursAsync(3, node);
        Assert.Equal([At(1), At(2)], Files);
        Assert.Equal(2, completed);
        Assert.Contains("could not provide a point-in-time snapshot (The disk is full)", node.Status.Problem);
    }

    [Fact]
    public async Task Copies_other_clusters_and_other_files_are_left_alone()
    {
        await Start(_node).TickAsync(new("aaaaaaaa000000000000000000000001"), () => Task.CompletedTask, default);
        await PassHoursAsync(1);
        File.Copy(At(1), At(22));
        await File.WriteAllBytesAsync(At(23), new byte[200]);
        await PassHoursAsync(3);
        Assert.Equal([At(0), At(3), At(4), At(22), At(23)], Files);
    }

    [Fact]
    public async Task A_backup_from_a_clock_that_was_ahead_is_named_and_replaces_no_other()
    {
        var node = Start(_node);
        _time.AdjustTime(_time.Start.AddHours(20));
        await TickAsync(node);
        _time.AdjustTime(_time.Start);
        await PassHoursAsync(3, node);
        Assert.Equal([At(2), At(3), At(20)], Files);
        Assert.Contains(_log.Lines, line => line.Contains($"{At(20)} is dated in the future"));
    }

    [Fact]
    public async Task Backups_of_a_cleared_store_do_not_push_out_the_last_one_with_keys()
    {
        await SetAsync("k");
        await PassHoursAsync(1);
        await _store.ClearAsync(0, default);
        await PassHoursAsync(3);
        Assert.Equal([At(1), At(3), At(4)], Files);
    }

    [Fact]
    public async Task The_last_backup_before_a_clear_stays_although_the_store_has_as_many_keys_again()
    {
        await SetAsync("k");
        await PassHoursAsync(2);
        await _store.ClearAsync(0, default);
        await SetAsync("new");
        for (var restart = 0; restart < 4; restart++) await PassHoursAsync(1);
        Assert.Equal([At(2), At(5), At(6)], Files);
    }

    [Fact]
    public async Task The_backups_before_the_latest_three_clears_stay()
    {
        for (var clear = 0; clear < 4; clear++)
        {
            await SetAsync("k");
            await PassHoursAsync(1);
            await _store.ClearAsync(0, default);
        }
        await SetAsync("k");
        await PassHoursAsync(3);
        Assert.Equal([At(2), At(3), At(4), At(6), At(7)], Files);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task The_backups_before_clears_stay_when_a_moved_cluster_deletes_its_owner_file(bool isFolderOf10)
    {
        for (var clear = 0; clear < 2; clear++)
        {
            await SetAsync("k");
            await PassHoursAsync(1);
            await _store.ClearAsync(0, default);
        }
        await SetAsync("k");
        if (isFolderOf10) File.Delete(Assert.Single(Directory.GetFiles(_folder["backups"], "*.pins")));
        var moved = Start(_node with { Nodes = new Dictionary<NodeId, NodeAddress> { [new(1)] = new("", "new:1") } });
        await PassHoursAsync(1, moved);
        File.Delete(moved.Status.Problem!.Split(", delete ")[1]);
        await PassHoursAsync(3, moved);
        Assert.Equal([At(1), At(2), At(5), At(6)], Files);
    }

    [Fact]
    public async Task A_read_error_makes_a_backup_count_as_missing_only_while_it_lasts()
    {
        await PassHoursAsync(1);
        var header = BackupHeader.Parse((await File.ReadAllBytesAsync(At(1))).AsSpan(0, BackupHeader.Bytes));
        var folder = new BackupFolder(_node, Cluster, () => _store.Epoch, _time);
        using (File.Open(At(1), FileMode.Open, FileAccess.ReadWrite, FileShare.None))
            Assert.False(await folder.IsIntactAsync(header, default));
        Assert.True(await folder.IsIntactAsync(header, default));
    }

    [Fact]
    public async Task An_unreadable_backup_is_neither_counted_nor_deleted_until_it_can_be_read()
    {
        await PassHoursAsync(2);
        using (File.Open(At(2), FileMode.Open, FileAccess.ReadWrite, FileShare.None))
        {
            await PassHoursAsync(1);
            Assert.Equal([At(1), At(2), At(3)], Files);
            await PassHoursAsync(2);
            Assert.Equal([At(2), At(4), At(5)], Files);
        }
        await PassHoursAsync(1);
        Assert.Equal([At(5), At(6)], Files);
    }

    [Theory]
    [InlineData(0, 1), InlineData(0, 2), InlineData(1, 2)]
    public async Task The_last_backup_before_a_clear_stays_although_it_was_unreadable_at_the_next_one(
        int empty, int last)
    {
        await PassHoursAsync(empty);
        await SetAsync("k");
        await PassHoursAsync(last - empty);
        await _store.ClearAsync(0, default);
        await SetAsync("new");
        using (File.Open(At(last), FileMode.Open, FileAccess.ReadWrite, FileShare.None)) await PassHoursAsync(1);
        await PassHoursAsync(3);
        Assert.Equal([At(last), At(last + 3), At(last + 4)], Files);
    }

    [Fact]
    public async Task The_last_backup_before_a_clear_stays_although_the_clock_was_ahead_at_the_next_one()
    {
        await SetAsync("k");
        await PassHoursAsync(2);
        await _store.ClearAsync(0, default);
        await SetAsync("new");
        _time.AdjustTime(_time.Start.AddHours(20));
        await TickAsync(Start(_node));
        _time.AdjustTime(_time.Start.AddHours(2));
        await PassHoursAsync(3);
        Assert.Equal([At(2), At(4), At(5), At(20)], Files);
    }

    [Fact]
    public async Task The_last_backup_before_a_clear_stays_although_two_nodes_overlap_at_the_next_one()
    {
        await SetAsync("k");
        await PassHoursAsync(2);
        await _store.ClearAsync(0, default);
        await SetAsync("new");
        _time.Advance(TimeSpan.FromHours(1));
        var folder = new BackupFolder(_node, Cluster, () => _store.Epoch, _time);
        await folder.AddAsync(WriteAndBeOvertakenAsync, DateTimeOffset.MaxValue, default);
        Assert.Contains(At(3), Files);
        await PassHoursAsync(2);
        Assert.Equal([At(2), At(5), At(6)], Files);

        async Task WriteAndBeOvertakenAsync(BackupWriter to)
        {
            await WriteAsync(to);
            await PassHoursAsync(1, Start(_node with { Node = new(2) }));
        }
    }

    [Fact]
    public async Task Clears_of_an_empty_store_do_not_push_out_the_backup_before_an_earlier_clear()
    {
        await SetAsync("k");
        for (var clear = 0; clear < 4; clear++)
        {
            await PassHoursAsync(1);
            await _store.ClearAsync(0, default);
        }
        await SetAsync("k");
        await PassHoursAsync(3);
        Assert.Equal([At(1), At(6), At(7)], Files);
    }

    [Fact]
    public async Task A_snapshot_during_which_the_store_is_cleared_stays_as_the_last_one_before_the_clear()
    {
        await SetAsync("k");
        await PassHoursAsync(1);
        _time.Advance(TimeSpan.FromHours(1));
        var folder = new BackupFolder(_node, Cluster, () => _store.Epoch, _time);
        Assert.True((await folder.AddAsync(WriteAndClearAsync, _time.GetUtcNow(), default))!.IsSnapshot);
        await SetAsync("new");
        await PassHoursAsync(4);
        Assert.Equal([At(2), At(5), At(6)], Files);

        async Task WriteAndClearAsync(BackupWriter to)
        {
            await WriteAsync(to);
            await _store.ClearAsync(0, default);
        }
    }

    [Fact]
    public async Task The_last_backup_before_most_keys_were_deleted_stays_until_the_store_has_grown_again()
    {
        await SetAsync("a", "b", "c", "d");
        await PassHoursAsync(2);
        foreach (var key in "abc")
            await _store.ChangeAsync(Key.From($"{key}"), Change.Delete(_engine.Ids.Next()), default);
        await PassHoursAsync(3);
        Assert.Equal([At(2), At(4), At(5)], Files);
        await SetAsync("e", "f");
        await PassHoursAsync(1);
        Assert.Equal([At(5), At(6)], Files);
    }

    [Theory]
    [InlineData(-1, false), InlineData(0, false), InlineData(100, false), InlineData(100, true)]
    public async Task A_backup_that_is_deleted_or_cut_short_is_replaced_in_its_interval(int bytes, bool restarts)
    {
        var node = Start(_node);
        await PassHoursAsync(2, node);
        if (bytes < 0) File.Delete(At(2));
        else await File.WriteAllBytesAsync(At(2), (await File.ReadAllBytesAsync(At(2)))[..bytes]);
        _time.Advance(TimeSpan.FromSeconds(1));
        await TickAsync(node = restarts ? Start(_node) : node);
        Assert.Equal(new(3600, _time.GetUtcNow(), null), node.Status);
        Assert.Equal([At(1), At(2).Replace("0000Z", "0001Z")], Files.Except([At(2)]));
    }

    [Fact]
    public async Task A_program_that_moves_every_backup_away_does_not_keep_the_cluster_busy()
    {
        var (node, moved) = (Start(_node), 0);
        for (var second = 0; second < 600; second++, _time.Advance(TimeSpan.FromSeconds(1)))
        {
            await TickAsync(node);
            moved += Files.Count();
            foreach (var file in Files) File.Delete(file);
        }
        Assert.Equal(10, moved);
        Assert.EndsWith("was deleted or damaged", node.Status.Problem);
    }

    [Fact]
    public async Task A_copy_of_the_cluster_is_refused_and_a_cluster_with_other_nodes_is_not()
    {
        await PassHoursAsync(2);
        var other = new NodeAddress("", "other:1");
        var copy = Start(_node with { Nodes = new Dictionary<NodeId, NodeAddress> { [new(1)] = other } });
        await PassHoursAsync(3, copy);
        Assert.Equal([At(1), At(2)], Files);
        Assert.Contains("has the backups of a copy of this cluster", copy.Status.Problem);
        var grown = new Dictionary<NodeId, NodeAddress>(_node.Nodes) { [new(2)] = other };
        await PassHoursAsync(1, Start(_node with { Nodes = grown }));
        grown.Remove(new(1));
        await PassHoursAsync(1, Start(_node with { Nodes = grown, Node = new(2) }));
        Assert.Equal([At(6), At(7)], Files);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_folder_whose_share_is_missing_is_reported_and_not_created(bool wasUsed)
    {
        var path = _folder[wasUsed ? "backups" : "share/backups"];
        var node = Start(_node with { Backup = new(path, 3600) });
        await TickAsync(node);
        if (wasUsed) Directory.Move(path, _folder["elsewhere"]);
        await PassHoursAsync(1, node);
        Assert.Contains("does not exist: mount", node.Status.Problem);
        Assert.False(Directory.Exists(path));
        Directory.CreateDirectory(path);
        await PassHoursAsync(1, node);
        Assert.Equal(new(3600, _time.GetUtcNow(), null), node.Status);
    }

    [LinuxFact]
    public async Task An_empty_mount_point_is_not_taken_for_its_share()
    {
        var share = Directory.CreateDirectory(_folder["the share"]).FullName;
        var link = Directory.CreateSymbolicLink(_folder["link"], share).FullName;
        var mount = new BackupMount(link, _node.DataFolder, _folder["fstab"]);
        await File.WriteAllTextAsync(_folder["fstab"], $"nas:/kv\t{share.Replace(" ", "\\040")}/ nfs nofail 0 0\n");
        Assert.Contains("lists, is not mounted", Assert.Throws<IOException>(mount.Check).Message);
        await File.WriteAllTextAsync(_folder["fstab"], $"# {_folder.Path} nfs\n");
        await File.WriteAllTextAsync(_folder["data/backup-mount"], $"{link}\n{share}\n");
        Assert.Contains("is no longer mounted", Assert.Throws<IOException>(mount.Check).Message);
        File.Delete(_folder["data/backup-mount"]);
        mount.Check();
    }

    [UnixFact]
    public void A_folder_does_not_depend_on_the_caller_and_what_is_no_folder_is_refused()
    {
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        Assert.Equal("/etc/kv/saved", Resolve("./saved/"));
        Assert.Equal("/mnt/12:00", Resolve("/mnt/12:00"));
        if (home.Length > 0) Assert.Equal(Path.Combine(home, "kv"), Resolve("~/kv"));
        string[] others =
            ["s3://bucket/kv", "me@nas:/kv", @"\\nas\kv", @"D:\kv", "~ada/kv", "$HOME/kv", "/b/${POD}", "%TMP%", " /b"];
        foreach (var other in others) Assert.Throws<StartException>(() => Resolve(other));

        static string? Resolve(string folder) => new BackupOptions(folder).Resolved("/etc/kv/cluster.json", "").Folder;
    }

    [Fact]
    public async Task Without_room_the_older_backups_stay_and_the_status_says_so_until_one_is_made()
    {
        await PassHoursAsync(2);
        var full = Start(_node with { Disk = new(ReserveMiB: int.MaxValue) });
        Assert.False(full.IsOverdue);
        await PassHoursAsync(3, full);
        Assert.Equal([At(1), At(2)], Files);
        Assert.Contains("MiB free", full.Status.Problem);
        Assert.True(full.IsOverdue);
        Assert.Single(_log.Lines, line => line.StartsWith("Error", StringComparison.Ordinal));
        await PassHoursAsync(1);
        await TickAsync(full);
        Assert.Equal((null, false), (full.Status.Problem, full.IsOverdue));
    }

    [Fact]
    public async Task A_node_that_falls_silent_in_a_shared_folder_is_replaced_and_its_file_removed_later()
    {
        Directory.CreateDirectory(_folder["backups"]);
        var part = _folder["backups/orleanskv-aaaaaaaa-B.unverified.kv-part"];
        await File.WriteAllTextAsync(part, "");
        File.SetLastWriteTimeUtc(part, _time.GetUtcNow().UtcDateTime);
        await TickAsync(Start(_node));
        Assert.Single(Files);
        await PassHoursAsync(2);
        Assert.Equal([At(1), At(2)], Files);
    }

    [Fact]
    public async Task A_backup_that_is_stopped_or_does_not_verify_leaves_no_file()
    {
        var (folder, now) = (new BackupFolder(_node, Cluster, () => 0, _time), _time.GetUtcNow());
        folder.Prepare();
        await Assert.ThrowsAsync<OperationCanceledException>(
            () => folder.AddAsync(_ => throw new OperationCanceledException(), now, default));
        await Assert.ThrowsAsync<BadBackupException>(() => folder.AddAsync(
            to => Task.FromResult(to.Complete(new(Cluster, now, now, new(Keys: 1, 1), default), true)), now, default));
        Assert.Empty(Files);
    }

    [Fact]
    public void The_folder_must_be_outside_the_data_folder()
    {
        foreach (var inside in new[] { "data/", "data/..b" })
            Assert.Throws<StartException>((_node with { Backup = new(_folder[inside]) }).Validated);
        (_node with { Backup = new(_folder["data2"]) }).Validated();
    }

    private static Task TickAsync(BackupSchedule node) => node.TickAsync(Cluster, () => Task.CompletedTask, default);

    private async Task SetAsync(params string[] keys)
    {
        foreach (var key in keys)
            await _store.ChangeAsync(Key.From(key), Change.Set(_engine.Ids.Next(), Value.FromText("v")), default);
    }

    private async Task WriteAsync(BackupWriter to) =>
        await _engine.BackupAsync(new(Grant.Everything("a test"), FrontEndRules.Default), to, Cluster, true, default);

    private string At(int hour) =>
        Path.Combine(_folder["backups"], $"orleanskv-aaaaaaaa-20000101T{hour:00}0000Z.backup");

    private BackupSchedule Start(NodeOptions node) =>
        new(node, _engine, _log, () => _store.Epoch, () => Task.CompletedTask);

    private async Task PassHoursAsync(int hours, BackupSchedule? node = null)
    {
        for (node ??= Start(_node); hours > 0; hours--)
        {
            _time.Advance(TimeSpan.FromHours(1));
            await TickAsync(node);
        }
    }
}
