using Microsoft.Extensions.Logging;
using OrleansKv.Backups;
using OrleansKv.Engine;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Hosts;

/// <summary>Histories through the engines of three real hosts: rights, applications, sizes, backups, watches.</summary>
/// <remarks>docs/internals/protocol/history.md.</remarks>
public sealed class HistoryTests : IAsyncLifetime
{
    private static readonly Caller Admin = new(Grant.Everything("an admin"), FrontEndRules.Default);
    private static readonly Caller Shop = Admin with { Application = "shop" };

    private readonly TempFolder _folder = new();
    private readonly AuditLines _audit = new();
    private HostCluster _cluster = null!;
    private StoreEngine _engine = null!;

    public async Task InitializeAsync()
    {
        _cluster = new("A", "B", "C");
        _cluster.Gates["A"] = new(_cluster.Disks["A"]);
        await _cluster.FormAsync();
        _engine = EngineOf(_cluster["A"]);
    }

    public async Task DisposeAsync()
    {
        _engine.Dispose();
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Only_an_admin_of_the_prefix_changes_what_is_kept_and_is_audited()
    {
        var (writer, tenant, key) = (Caller(Role.Write), Caller(Role.Admin, "b/"), Key.From("a/k"));
        foreach (var caller in new[] { writer, tenant })
        {
            Assert.IsType<Refusal.Forbidden>((await _engine.SetPolicyAsync(caller, new("a/", 3), default)).Refusal);
            Assert.IsType<Refusal.Forbidden>((await _engine.EndPolicyAsync(caller, "a/", default)).Refusal);
            Assert.IsType<Refusal.Forbidden>((await _engine.PurgeHistoriesAsync(caller, "a/", null, default)).Refusal);
            Assert.IsType<Refusal.Forbidden>((await _engine.PurgeHistoryAsync(caller, key, default)).Refusal);
        }
        Assert.IsType<Refusal.Forbidden>((await _engine.GetHistoryAsync(tenant, key, default)).Refusal);
        Assert.IsType<Refusal.Invalid>((await _engine.SetPolicyAsync(Admin, new("a/", 1001), default)).Refusal);
        Assert.IsType<Refusal.NotAPrefix>((await _engine.SetPolicyAsync(Admin, new("_/apps/", 1), default)).Refusal);
        await KeepAsync(Admin, "a/");
        Assert.Empty((await _engine.ListPoliciesAsync(tenant, default)).Value);
        Assert.Single((await _engine.ListPoliciesAsync(Caller(Role.Read, "a/team/"), default)).Value);
        Assert.IsType<Outcome.ConditionFailed>((await _engine.EndPolicyAsync(Admin, "a", default)).Value);
        await _engine.PurgeHistoriesAsync(Shop, "a/", null, default);
        Assert.Equal(
            ["keep the history of prefix=a%2F count=5", "end the history of prefix=a",
                "purge the histories of prefix=a%2F application=shop"],
            _audit.Lines.Select(line => line.Replace("Requested by an admin: ", "")));
    }

    [Fact]
    public async Task The_sizes_of_an_application_count_its_histories_until_they_are_purged()
    {
        await KeepAsync(Shop, "f/");
        var large = new string('x', 1000);
        await PutAsync(Shop, "f/deleted", large, null);
        await PutAsync(Shop, "f/living", large, "1");
        await PutAsync(Admin, "f/living", large, "1");
        var folder = await FolderAsync(Shop);
        Assert.Equal((1, "f/living1".Length), (folder.Keys, folder.Bytes - folder.HistoryBytes));
        Assert.InRange(folder.HistoryBytes, 2000, 2100);
        Assert.Equal(0, (await FolderAsync(Admin)).HistoryBytes);

        var first = (await _engine.ListHistoriesAsync(Shop, new("", null, 1), default)).Value;
        var second = (await _engine.ListHistoriesAsync(Shop, new("", first.Cursor, 1), default)).Value;
        Assert.Equal(["f/deleted", "f/living"], first.Keys.Concat(second.Keys).Select(listed => listed.Key.Text));
        Assert.Equal(2, (await _engine.PurgeHistoriesAsync(Shop, "f/", null, default)).Value.Keys);
        Assert.Equal(new("f/", true, 1, "f/living1".Length), await FolderAsync(Shop));

        async Task<FolderEntry> FolderAsync(Caller caller) => Assert.Single(
            (await _engine.ReadFolderAsync(caller, new() { Sizes = true }, null, 9, default)).Value.Entries);
    }

    [Fact]
    public async Task A_backup_has_the_policies_and_histories_and_so_do_its_restores()
    {
        await PutAsync(Admin, "plain", "old", "new");
        Assert.Equal(BackupHeader.PointInTime, (await BackupAsync()).Version);
        await KeepAsync(Admin, "h/");
        await PutAsync(Admin, "h/deleted", "a", null);
        await PutAsync(Admin, "h/living", "a", "b", "c");
        var before = await HistoriesAsync();
        var header = await BackupAsync();
        Assert.Equal((BackupHeader.PointInTime, 2), (header.Version, header.Totals.Keys));
        var forOlder = (await _engine.ReadSnapshotAsync(Admin, "h/", null, 9, withHistories: false, default)).Value;
        Assert.True(Assert.Single(forOlder.Records.Decode()).History.IsEmpty);

        using var reader = await BackupReader.OpenAsync(_folder["backup"], null, _folder.Path, default);
        Assert.Equal((await _engine.ListPoliciesAsync(Admin, default)).Value, reader.Policies().Policies);
        await _engine.ClearAsync(Admin, header.Totals.HighestRevision, default);
        await Poll.UntilAsync("A has stored the clear", () => _cluster["A"].Services.Terms.Epoch > 1);
        var restored = await new RestoreRun(_engine, Admin, new("restore")).RunAsync([.. reader.Entries()], default);
        Assert.Equal(new(Created: 2, 0, 0, 0, null), restored.Value);
        Assert.Equal(before, await HistoriesAsync());

        using (var locked = LockedStore.Lock(_folder["A"]))
            locked.Load(NodeId.Parse("A"), reader.Header, reader.Entries(), reader.Policies());
        using var salvage = StoreSalvage.Open(_folder["A"]);
        Assert.Equal(reader.Policies().Policies, salvage.Policies().Policies);
        Assert.Equal([1, 2, null], salvage.Entries().Select(found => found.Value.History?.Past.Count));
        Assert.DoesNotContain(salvage.Entries(), found => found.Value.IsBlank);

        // A restore gives the current revision a new number.
        async Task<KeyRevision[]> HistoriesAsync() =>
        [
            .. (await _engine.ListHistoriesAsync(Admin, new("h/", null, 9), default)).Value.Keys.SelectMany(
                listed => listed.History.Revisions.Select((one, i) => i == 0 ? one with { Revision = 0 } : one)),
        ];
    }

    [Fact]
    public async Task Neither_a_clear_nor_a_restore_makes_a_key_look_newer_than_it_is()
    {
        await KeepAsync(Admin, "");
        var since = (await _engine.ListPoliciesAsync(Admin, default)).Value[0].Since;
        await _engine.ClearAsync(Admin, 0, default);
        Assert.True((await _engine.ListPoliciesAsync(Admin, default)).Value[0].Since > since);
        var key = HostCluster.KeyOwnedBy("B");
        await new RestoreRun(_engine, Admin, new("restore")).RunAsync([new(key, Bench.Text("v"), 1, 0)], default);
        Assert.Equal(HistoryCut.NoPolicy, (await _engine.GetHistoryAsync(Admin, key, default)).Value.Cut);
    }

    [Fact]
    public async Task Edits_that_wait_for_each_other_get_a_revision_each_and_share_their_accepts()
    {
        await KeepAsync(Admin, "", count: 200);
        var (editor, key) = (new KeyEditor(_engine), Key.From("k"));
        var accepts = 0;
        _cluster["A"].Replica.Committed += batch => accepts += batch.Rows.ContainsKey(key) ? 1 : 0;
        await Task.WhenAll(
            Enumerable.Range(0, 100).Select(_ => editor.EditAsync(Admin, key, draft => draft.Increment(1)).AsTask()));
        Assert.Equal(
            Enumerable.Range(1, 100).Reverse().Select(sum => $"{sum}"),
            (await _engine.GetHistoryAsync(Admin, key, default)).Value.Revisions.Select(
                kept => System.Text.Encoding.UTF8.GetString(kept.Value!.Bytes.Span)));
        Assert.InRange(accepts, 1, 60);
    }

    [Fact]
    public async Task A_transaction_on_large_histories_is_refused_before_it_locks_but_may_read_them()
    {
        await KeepAsync(Admin, "");
        Key[] keys = [.. Enumerable.Range(0, 20).Select(i => Key.From($"k{i}"))];
        var large = new string('x', 900_000);
        foreach (var key in keys) await PutAsync(Admin, key.Text, large, "1");
        await _cluster.ReplicatedAsync(keys.Select(key => key.Text));
        var locks = 0;
        _cluster["A"].Replica.Committed += batch => locks += batch.Rows.Count(row => row.Value?.Entry?.Lock != null);

        var plan = new TransactionPlan(keys, new HashSet<int> { 0 }, (_, _) => new(TransactionDecision.None));
        var refused = (await _engine.TransactAsync(Admin, plan, default)).Value;
        Assert.Contains("histories", Assert.IsType<Outcome.TooLong>(refused).Reason);
        Assert.Equal(20, (await _engine.ReadTogetherAsync(Admin, keys, default)).Value.Count);
        Assert.Equal(0, locks);
    }

    [Fact]
    public async Task Small_changes_of_large_histories_take_turns_and_other_keys_need_none()
    {
        await KeepAsync(Admin, "");
        var (host, large) = (_cluster["A"], new string('x', 900_000));
        string[] keys = [.. Enumerable.Range(0, 6).Select(i => $"k{i}")];
        foreach (var key in keys) await PutAsync(Admin, key, large, "1");
        await _cluster.ReplicatedAsync(keys);
        var (budget, result) = (host.Proposers.Budget!, new TaskCompletionSource<Proposed>());
        var call = new ProposerCall(null, host.Clock.Deadline);
        Assert.Null(budget.Join(Key.From("small"), call));
        Task[] holders =
            [.. keys[..4].Select(key => budget.RunAsync(budget.Join(Key.From(key), call)!, call, () => result.Task))];

        var waiting = host.Proposers.ProposeAsync(Key.From(keys[4]), null, host.Clock.Deadline);
        var late = await host.Proposers.ProposeAsync(Key.From(keys[5]), null, host.Clock.DeadlineIn(9)!.Value);
        Assert.Contains("large values or histories", Assert.IsType<Outcome.NotApplied>(late.Result).Reason);
        result.SetResult(default);
        await Task.WhenAll(holders).Soon();
        Assert.IsType<Outcome.Committed>((await waiting.Soon()).Result);
    }

    [Theory, Trait("Tier", "2"), InlineData(false), InlineData(true)]
    public async Task A_take_and_a_count_read_no_deleted_key_that_keeps_a_history(bool descending)
    {
        const int Deleted = 300;
        await KeepAsync(Admin, "q/");
        await Task.WhenAll(Enumerable.Range(100, Deleted).Select(i => PutAsync(Admin, $"q/{i}", "job", null)));
        var (range, gate) = (new ListQuery("q/", null, 1) { Descending = descending }, _cluster.Gates["A"]);
        await Poll.UntilAsync("few rows are read", async () =>
        {
            var before = gate.Scanned;
            await PutAsync(Admin, descending ? "q/0" : "q/9", "job");
            Assert.Equal(1, (await _engine.ListAsync(Admin, Count(), default)).Value.Count);
            Assert.NotNull((await _engine.TakeAsync(Admin, range, null, _ => 0, default)).Value);
            Assert.Null((await _engine.TakeAsync(Admin, range, null, _ => 0, default)).Value);
            return gate.Scanned - before < Deleted / 2;
        });
        var histories = await _engine.ListHistoriesAsync(Admin, new("", null, 999), default);
        Assert.Equal(Deleted + 1, histories.Value.Keys.Count); // the key that was taken keeps its history too

        static ListQuery Count() => new("q/", null, 1) { Mode = ListMode.Count };
    }

    [Fact]
    public async Task A_restore_refuses_a_damaged_history()
    {
        var entry = new BackupItem.Entry(Key.From("k"), Bench.Text("v"), 1, 0) { History = new byte[] { 1, 2 } };
        var restored = await new RestoreRun(_engine, Admin, new("restore")).RunAsync([entry], default);
        Assert.IsType<Refusal.Invalid>(restored.Refusal);
    }

    [Fact]
    public async Task A_watch_of_a_busy_key_receives_every_revision_although_its_node_stops()
    {
        const int Changes = 600;
        await KeepAsync(Admin, "", Limits.HistoryRevisions);
        var (key, sums) = (HostCluster.KeyOwnedBy("A"), new List<string>());
        var token = (await (await WatchAsync("B", null)).FirstAsync()).Token;
        var writing = Task.WhenAll(Enumerable.Range(0, 6).Select(async _ =>
        {
            for (var i = 0; i < Changes / 6; i++)
                Assert.IsType<Outcome.Committed>(
                    (await _engine.ChangeAsync(Admin, key, Change.Increment(default, 1), default)).Value);
        }));
        await ReceiveAsync("B", Changes / 3).Soon();
        await _cluster.StopAsync("B");
        await ReceiveAsync("C", Changes).Soon();
        await writing.Soon();
        Assert.Equal(Enumerable.Range(1, Changes).Select(sum => $"{sum}"), sums);

        async Task ReceiveAsync(string node, int until)
        {
            await foreach (var one in await WatchAsync(node, token))
            {
                token = one.Token;
                if (one.Kind != WatchKind.Idle) sums.Add(System.Text.Encoding.UTF8.GetString(one.Value!.Bytes.Span));
                if (sums.Count == until) return;
            }
        }
    }

    private static Caller Caller(Role role, params string[] prefixes) => new(new("a token", role, prefixes), new());

    private StoreEngine EngineOf(ReplicaHost host) =>
        new(host.Store, host.Watches, host.Ids, new(), host.StoreTime, audit: _audit);

    private async Task KeepAsync(Caller caller, string prefix, int count = 5) =>
        Assert.IsType<Outcome.Committed>((await _engine.SetPolicyAsync(caller, new(prefix, count), default)).Value);

    private async Task PutAsync(Caller caller, string key, params string?[] texts)
    {
        foreach (var text in texts)
        {
            var change = new Change(default, text is null ? null : Bench.Text(text), default);
            var result = await _engine.ChangeAsync(caller, Key.From(key), change, default);
            Assert.IsType<Outcome.Committed>(result.Value);
        }
    }

    private async Task<BackupHeader> BackupAsync()
    {
        using var writer = new BackupWriter(_folder["backup"]);
        return await _engine.BackupAsync(Admin, writer, Guid.NewGuid(), replace: true, default);
    }

    private async Task<IAsyncEnumerable<WatchEvent>> WatchAsync(string node, string? token)
    {
        var opening = await _cluster[node].Watches.WatchAsync(new("", token) { History = true }, default);
        return Assert.IsType<WatchOpening.Opened>(opening).Events;
    }

    private sealed class AuditLines : ILogger
    {
        public List<string> Lines { get; } = [];

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Lines.Add(formatter(state, exception));
    }
}
