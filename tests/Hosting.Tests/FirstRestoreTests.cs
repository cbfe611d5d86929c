using System.Collections.Concurrent;
using System.IO.Compression;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;
using static OrleansKv.TestKit.Stores.BackupFiles;

namespace OrleansKv.Hosting.Tests;

/// <summary>Rules R86 and R179, with replicas on disks and their real sockets.</summary>
[Tier(2)]
public sealed class FirstRestoreTests : IAsyncLifetime
{
    private const long Floor = 70;

    private static readonly NodeId A = new(1), B = new(2), C = new(3);

    private readonly TempFolder _folder = new();
    private readonly NotedLog _log = new();
    private readonly ConcurrentDictionary<NodeId, ReplicaHost> _running = [];

    /// <summary>What each store that was loaded from a backup held before its node started.</summary>
    private readonly ConcurrentDictionary<NodeId, (StoreOrigin Origin, Dictionary<Key, Register> Rows)> _loaded = [];
    private readonly TaskCompletionSource<Exception> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly Dictionary<NodeId, NodeAddress> _nodes = new[] { A, B, C }.ToDictionary(
        node => node, _ => new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));

    private string _backup = "";

    public async Task InitializeAsync() => _backup = await WriteAsync(
        _folder["backup"], Floor, Entry("k", 9), Entry("overdue", expiresAt: 1), Entry("_/apps/shop/cluster/members"),
        Entry("_/apps/shop/state"));

    private static long Microseconds => BackupHeader.Microseconds(DateTimeOffset.UtcNow);

    public async Task DisposeAsync()
    {
        await StopAsync([.. _running.Keys]);
        _folder.Dispose();
    }

    [Fact]
    public async Task All_nodes_get_the_same_entries_above_the_time_under_a_ballot_below_every_proposers()
    {
        await using (var packed = new GZipStream(File.Create(_folder["gz"]), CompressionMode.Compress))
            await packed.WriteAsync(await File.ReadAllBytesAsync(_backup));
        var began = Microseconds;
        await Task.WhenAll(StartAsync(_backup, A, C), StartAsync(_folder["gz"], B));
        var (a, b) = (_loaded[A], _loaded[B]);
        Assert.InRange(a.Origin.Floor, began, Microseconds);
        Assert.Equal(
            ["_/apps/shop/state", "_/membership/.history", "k", "overdue"], a.Rows.Keys.Select(key => key.Text));
        foreach (var (key, row) in a.Rows)
        {
            Assert.Equal((a.Origin.Floor + 1, ClearEpochs.Of(key, 1)), (row.Entry!.Revision, row.Entry.Epoch));
            Assert.True(!row.Accepted.IsNone && row.Promised < new TermAllocator(A, () => 1).NewTerm());
        }
        Assert.Equal(a.Rows, b.Rows);
        Assert.Equal(a.Origin, b.Origin);
        Assert.Equal(a.Origin.Floor, _running[A].Replica.Store.State.Floor.Revision);
    }

    [Fact]
    public async Task A_held_lock_is_reserved_until_its_saved_expiry_and_its_waiters_are_left_out()
    {
        var expiry = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeMilliseconds();
        var holder = Entry("locks/a/holder", 1, expiry) with { Value = Value.FromText("""{"value":"old","id":"1"}""") };
        await FormAsync(await WriteAsync(_backup, Floor, holder, Entry($"locks/a/waiter-{1:D19}", 1, expiry)));
        var (key, row) = Assert.Single(_loaded[A].Rows, one => one.Key.Text.StartsWith("locks/"));
        Assert.Equal((holder.Key, expiry), (key, row.Entry!.ExpiresAt));
        Assert.Contains("reserved by a restore", await GetAsync(B, key.Text));
        Assert.Contains(_log.Lines, line => line.Contains("left out 2 holders and waiters"));
    }

    /// <summary>The control of rule R179: with two floors, one ballot would have two revisions.</summary>
    [Fact]
    public async Task Disks_with_different_floors_form_no_cluster_until_a_restart_makes_them_agree()
    {
        foreach (var node in new[] { A, B, C }) (await OpenAloneAsync(node, _backup)).Dispose();
        await StartAsync(null, A, B, C);
        await Poll.UntilAsync("all say why", () => _running.Values.All(
            node => node.Status.Problem?.Contains("If they have the same backup, restart them") == true));
        var highest = _loaded[C].Origin;
        foreach (var node in new[] { A, B })
        {
            await StopAsync(node);
            await StartAsync(_backup, node);
        }
        await ReadyAsync(A, B, C);
        Assert.All(_loaded.Values, disk => Assert.Equal(highest, disk.Origin));
    }

    [Fact]
    public async Task The_cluster_serves_the_backup_and_the_option_never_restores_it_again()
    {
        await FormAsync(_backup);
        Assert.Equal(("k", null), (await GetAsync(B, "k"), await GetAsync(B, "overdue")));
        Assert.InRange(_running[A].Replica.Store.Progress(B, _running[B].Replica.Store.Identity.DiskId), 3, 100);
        Assert.True(await SetAsync("new") > _loaded[A].Origin.Floor);
        Assert.Equal(_loaded[A].Origin.Floor + 2, await SetAsync("k"));

        await StopAsync(A, B, C);
        await StartAsync(await WriteAsync(_folder["other"], 1, Entry("k")), A);
        await StartAsync(_folder["missing"], B);
        await StartAsync(_backup, C);
        await ReadyAsync(A, B, C);
        Assert.Equal("newer", await GetAsync(C, "k"));
        Assert.Equal(3, _log.Lines.Count(line => line.Contains("does not restore")));
    }

    /// <summary>
    /// The controls of the rule: a key that one folder alone has would come and go with the majority that is asked,
    /// and two files would give one ballot two values.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Nodes_with_another_file_or_none_form_no_cluster_until_they_get_the_same(bool hasFile)
    {
        var other = hasFile ? await WriteAsync(_folder["other"], Floor, Entry("x")) : null;
        await Task.WhenAll(StartAsync(_backup, A, B), StartAsync(other, C));
        await Poll.UntilAsync("all say why", () => _running.Values.All(
            node => node.Status.Problem?.Contains("start all nodes with the same backup") == true));
        Assert.All(_running.Values, node => Assert.Null(node.ClusterId));

        await StopAsync(C);
        await StartAsync(_backup, C);
        await ReadyAsync(A, B, C);
        Assert.Equal(("k", null), (await GetAsync(C, "k"), await GetAsync(C, "x")));
    }

    /// <summary>Filled from the others, such a disk would keep the keys that they have deleted and erased.</summary>
    [Fact]
    public async Task The_new_disk_of_a_cluster_that_exists_never_keeps_the_backup()
    {
        await FormAsync(_backup);
        await StopAsync(C);
        Directory.Delete(_folder["C"], recursive: true);
        using (var beside = await OpenAsync(C, _backup)) Assert.Equal(0, beside.Count);

        await StopAsync(A, B);
        var earlier = _log.Lines.Count;
        var waiting = OpenAsync(C, _backup);
        await Poll.UntilAsync("C waits", () => _log.Lines.Skip(earlier).Any(line => line.Contains("C waits for A, B")));
        await StartAsync(_backup, A);
        using (var late = await waiting.Soon()) Assert.Equal(0, late.Count);

        await StopAsync(A);
        (await OpenAloneAsync(C, _backup)).Dispose();
        await StartAsync(_backup, C);
        Assert.Equal(4, _running[C].Replica.Store.Count);
        await StartAsync(_backup, A, B);
        Assert.True(await _fatal.Task.Soon() is StartException { IsTransient: true });
        await StopAsync(C);
        using var again = await OpenAsync(C, restore: null);
        Assert.Equal((0, null, null), (again.Count, again.Origin, again.Configuration));
    }

    [Fact]
    public async Task A_load_that_fails_or_is_stopped_leaves_no_store_and_says_why()
    {
        var bytes = await File.ReadAllBytesAsync(_backup);
        await File.WriteAllBytesAsync(_folder["cut"], bytes[..^1]);
        (string File, string Why)[] cases =
        [
            (_folder["missing"], "cannot be read"), (_folder.Path, "cannot be read"), (_folder["cut"], "digest"),
            (await WriteAsync(_folder["twice"], 1, Entry("a"), Entry("b"), Entry("a")), "a key twice"),
            (await WriteAsync(_folder["low"], 1, Entry("a", revision: 2)), "what its header says"),
            (await WriteAsync(_folder["high"], long.MaxValue, Entry("a")), "out of range"),
        ];
        foreach (var (file, why) in cases)
            Assert.Contains(why, (await Assert.ThrowsAsync<StartException>(
                () => OpenAloneAsync(A, file))).Message);
        await Assert.ThrowsAsync<OperationCanceledException>(() => OpenAloneAsync(A, _backup, percent =>
        {
            if (percent > 0) throw new OperationCanceledException();
        }));
        Assert.Empty(Directory.GetDirectories(_folder["A"]));
        using var store = await OpenAloneAsync(A, _backup);
        Assert.Equal(4, store.Count);
    }

    [UnixFact]
    public async Task A_used_store_that_a_damaged_log_makes_look_new_is_not_replaced()
    {
        Guid disk;
        using (var used = await OpenAsync(A, restore: null))
        {
            disk = used.Identity.DiskId;
            used.Put(Samples.Key(1), Samples.Accepted(1, "acknowledged"));

            // The files as a crash leaves them: a clean stop would flush the log.
            Directory.CreateDirectory(_folder["crashed/store"]);
            foreach (var file in Directory.GetFiles(_folder["A/store"]).Append(_folder["A/store.mark"]))
                File.Copy(file, file.Replace(_folder["A"], _folder["crashed"]));
        }
        Directory.Delete(_folder["A"], recursive: true);
        Directory.Move(_folder["crashed"], _folder["A"]);
        foreach (var log in Directory.GetFiles(_folder["A/store"], "*.wal"))
            await File.WriteAllBytesAsync(log, new byte[new FileInfo(log).Length]);

        using var store = await OpenAsync(A, _backup);
        Assert.Equal(disk, store.Identity.DiskId);
        Assert.NotNull(store.Loss);
    }

    private NodeOptions Options(NodeId node, string? restore) =>
        new(node, _folder[$"{node}"], _nodes, Patient.Timing) { Restore = restore };

    private Task<IAcceptorStore> OpenAsync(NodeId node, string? restore) => OpenAsync(Options(node, restore), null);

    /// <summary>Opens a folder as that of a cluster's only node, which agrees on its floor with no other.</summary>
    private Task<IAcceptorStore> OpenAloneAsync(NodeId node, string restore, Action<int>? progress = null) => OpenAsync(
        Options(node, restore) with { Nodes = _nodes.Where(one => one.Key == node).ToDictionary() }, progress);

    private async Task<IAcceptorStore> OpenAsync(NodeOptions options, Action<int>? progress) =>
        (await NodeDisk.OpenAsync(options, new(options, _log, progress ?? (_ => { }), default))).Store;

    private Task StartAsync(string? restore, params NodeId[] nodes) => Task.WhenAll(nodes.Select(async node =>
    {
        var store = await OpenAsync(node, restore).Soon();
        if (store.Origin is { } origin)
            _loaded[node] = (origin, store.Scan("", null, 10).ToDictionary(key => key, key => store.Read(key)!));
        _running[node] = NodeEnvironment.NewReplica(
            Options(node, restore), store, NullLoggerFactory.Instance, TimeProvider.System,
            e => _fatal.TrySetResult(e));
        await _running[node].StartAsync();
    }));

    private async Task FormAsync(string restore)
    {
        await StartAsync(restore, A, B, C);
        await ReadyAsync(A, B, C);
    }

    private Task<TimeSpan> ReadyAsync(params NodeId[] nodes) =>
        Poll.UntilAsync("they serve", () => nodes.All(node => _running[node].IsReady));

    private Task StopAsync(params NodeId[] nodes) => Task.WhenAll(
        nodes.Select(node =>
            _running.TryRemove(node, out var host) ? host.DisposeAsync().AsTask() : Task.CompletedTask));

    private async Task<string?> GetAsync(NodeId node, string key)
    {
        ReadResult? read = null;
        await Poll.UntilAsync("it is read", async () => (read = await _running[node].Store
            .GetAsync(Key.From(key), Consistency.Linearizable, default)) is not ReadResult.Unavailable);
        return read is ReadResult.Found found ? System.Text.Encoding.UTF8.GetString(found.Value.Bytes.Span) : null;
    }

    /// <returns>The revision.</returns>
    private async Task<long> SetAsync(string key)
    {
        var (change, result) = (Change.Set(_running[A].Ids.Next(), Value.FromText("newer")), default(Outcome));
        await Poll.UntilAsync("it is written", async () =>
            (result = await _running[A].Store.ChangeAsync(Key.From(key), change, default)) is Outcome.Committed);
        return ((Outcome.Committed)result!).Revision;
    }
}
