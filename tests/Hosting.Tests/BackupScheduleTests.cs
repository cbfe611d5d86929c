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

    private IEnumerable<string> Files => Directory.GetFiles(_folder["backups"]).Order(StringComparer.Ordinal);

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
    public async Task Backups_of_a_cleared_store_do_not_push_out_the_last_one_with_keys()
    {
        await _store.ChangeAsync(Key.From("k"), Change.Set(_engine.Ids.Next(), Value.FromText("v")), default);
        await PassHoursAsync(1);
        await _store.ClearAsync(0, default);
        await PassHoursAsync(3);
        Assert.Equal([At(1), At(3), At(4)], Files);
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
        var (folder, now) = (new BackupFolder(_node, Cluster, _time), _time.GetUtcNow());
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

    private string At(int hour) =>
        Path.Combine(_folder["backups"], $"orleanskv-aaaaaaaa-20000101T{hour:00}0000Z.backup");

    private BackupSchedule Start(NodeOptions node) => new(node, _engine, _log, () => Task.CompletedTask);

    private async Task PassHoursAsync(int hours, BackupSchedule? node = null)
    {
        for (node ??= Start(_node); hours > 0; hours--)
        {
            _time.Advance(TimeSpan.FromHours(1));
            await TickAsync(node);
        }
    }
}
