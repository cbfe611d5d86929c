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

/// <summary>Rule R86, with replicas on disks and their real sockets.</summary>
[Tier(2)]
public sealed class FirstRestoreTests : IAsyncLifetime
{
    private const long Floor = 70;

    private static readonly NodeId A = new(1), B = new(2), C = new(3);

    private readonly TempFolder _folder = new();
    private readonly NotedLog _log = new();
    private readonly Dictionary<NodeId, ReplicaHost> _running = [];
    private readonly TaskCompletionSource<Exception> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly Dictionary<NodeId, NodeAddress> _nodes = new[] { A, B, C }.ToDictionary(
        node => node, _ => new NodeAddress(FreePorts.NextAddress(), FreePorts.NextAddress()));

    private string _backup = "";

    public async Task InitializeAsync() => _backup = await WriteAsync(
        _folder["backup"], Floor, Entry("k", 9), Entry("overdue", expiresAt: 1), Entry("_/apps/shop/cluster/members"),
        Entry("_/apps/shop/state"));

    public async Task DisposeAsync()
    {
        await StopAsync([.. _running.Keys]);
        _folder.Dispose();
    }

    [Fact]
    public async Task All_nodes_get_the_same_entries_above_the_floor_under_a_ballot_below_every_proposers()
    {
        await using (var packed = new GZipStream(File.Create(_folder["gz"]), CompressionMode.Compress))
            await packed.WriteAsync(await File.ReadAllBytesAsync(_backup));
        using var a = await OpenAsync(A, _backup);
        using var b = await OpenAsync(B, _folder["gz"]);
        Assert.Equal(["_/apps/shop/state", "k", "overdue"], a.Scan("", null, 10).Select(key => key.Text));
        Assert.Equal(a.Changes(0, 10), b.Changes(0, 10));
        foreach (var key in a.Scan("", null, 10))
        {
            var row = a.Read(key)!;
            Assert.Equal((Floor + 1, ClearEpochs.Of(key, 1)), (row.Entry!.Revision, row.Entry.Epoch));
            Assert.True(!row.Accepted.IsNone && row.Promised < new TermAllocator(A, () => 1).NewTerm());
            Assert.Equal(a.ReadCopy(key), b.ReadCopy(key));
        }
        Assert.Equal((Floor, a.Origin), (a.State.Floor.Revision, b.Origin));
        Assert.NotEqual(a.Identity.DiskId, b.Identity.DiskId);
    }

    [Fact]
    public async Task The_cluster_serves_the_backup_and_the_option_never_restores_it_again()
    {
        await FormAsync(_backup);
        Assert.Equal(("k", null), (await GetAsync(B, "k"), await GetAsync(B, "overdue")));
        Assert.InRange(_running[A].Replica.Store.Progress(B, _running[B].Replica.Store.Identity.DiskId), 3, 100);
        Assert.True(await SetAsync("new") > Floor);
        Assert.Equal(Floor + 2, await SetAsync("k"));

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
        await StartAsync(_backup, A, B);
        await StartAsync(hasFile ? await WriteAsync(_folder["other"], Floor, Entry("x")) : null, C);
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
        await StartAsync(_backup, C);
        Assert.Equal(3, _running[C].Replica.Store.Count);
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
            Assert.Contains(why, (await Assert.ThrowsAsync<StartException>(() => OpenAsync(A, file))).Message);
        await Assert.ThrowsAsync<OperationCanceledException>(() => OpenAsync(A, _backup, percent =>
        {
            if (percent > 0) throw new OperationCanceledException();
        }));
        Assert.Empty(Directory.GetDirectories(_folder["A"]));
        using var store = await OpenAsync(A, _backup);
        Assert.Equal(3, store.Count);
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
        foreach (var log in Directory.GetFiles(_folder["A/store"], "*.log"))
        {
            await using var damaged = File.OpenWrite(log);
            await damaged.WriteAsync(new byte[16]);
        }

        using var store = await OpenAsync(A, _backup);
        Assert.Equal(disk, store.Identity.DiskId);
        Assert.NotNull(store.Loss);
    }

    private NodeOptions Options(NodeId node, string? restore) =>
        new(node, _folder[$"{node}"], _nodes, Patient.Timing) { Restore = restore };

    private async Task<IAcceptorStore> OpenAsync(NodeId node, string? restore, Action<int>? progress = null)
    {
        var options = Options(node, restore);
        return (await NodeDisk.OpenAsync(options, new(options, _log, progress ?? (_ => { }), default))).Store;
    }

    private async Task StartAsync(string? restore, params NodeId[] nodes)
    {
        foreach (var node in nodes)
        {
            _running[node] = NodeEnvironment.NewReplica(
                Options(node, restore), await OpenAsync(node, restore), NullLoggerFactory.Instance, TimeProvider.System,
                e => _fatal.TrySetResult(e));
            await _running[node].StartAsync();
        }
    }

    private async Task FormAsync(string restore)
    {
        await StartAsync(restore, A, B, C);
        await ReadyAsync(A, B, C);
    }

    private Task<TimeSpan> ReadyAsync(params NodeId[] nodes) =>
        Poll.UntilAsync("they serve", () => nodes.All(node => _running[node].IsReady));

    private Task StopAsync(params NodeId[] nodes) => Task.WhenAll(
        nodes.Select(node => _running.Remove(node, out var host) ? host.DisposeAsync().AsTask() : Task.CompletedTask));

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
        var (change, result) = (Change.Set(_running[A].Ids.Next(), Value.FromText("newer")), default(WriteResult));
        await Poll.UntilAsync("it is written", async () =>
            (result = await _running[A].Store.ChangeAsync(Key.From(key), change, default)) is WriteResult.Committed);
        return ((WriteResult.Committed)result!).Revision;
    }
}
