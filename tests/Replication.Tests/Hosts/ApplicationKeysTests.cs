using OrleansKv.Engine;
using OrleansKv.Replication.Support;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Hosts;

/// <remarks>docs/internals/protocol/deletion.md, R61.</remarks>
public sealed class ApplicationKeysTests : IAsyncLifetime
{
    private HostCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await HostCluster.FormedAsync("A", "B", "C");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task They_are_watched_by_their_application_alone_and_no_clear_concerns_them()
    {
        await using var own = await Follower.StartAsync(_cluster["B"], "_/apps/shop/");
        await using var ordinary = await Follower.StartAsync(_cluster["B"]);
        await SetAsync("shop", "a");
        await own.SeesAsync("_/apps/shop/a=v");
        Assert.IsType<Outcome.Committed>(await _cluster["A"].Store.ClearAsync(0, default).AsTask().Soon());
        await SetAsync("bank", "b");
        await SetAsync("shop", "c");
        await _cluster.SetAsync("A", "last", "v");
        await own.SeesAsync("_/apps/shop/c=v");
        await ordinary.SeesAsync("last=v");
        Assert.Equal(["Ready", "_/apps/shop/a=v", "_/apps/shop/c=v"], own.Delivered);
        Assert.Equal(["Ready", "clear 2", "last=v"], ordinary.Delivered);

        var (host, shop) = (_cluster["C"], new Caller(Grant.Everything("a test"), new()) { Application = "shop" });
        using var engine = new StoreEngine(host.Store, host.Watches, host.Ids, new(), TimeProvider.System);
        var opened = (WatchOpening.Opened)(await engine.WatchAsync(shop, new("", null, true), default)).Value;
        var snapshot = opened.Events.TakeWhile(e => e.Kind != WatchKind.Synced).Where(e => e.Kind == WatchKind.Put);
        Assert.Equal(["a", "c"], await snapshot.Select(e => e.Key!.Value.Text).ToListAsync().AsTask().Soon());
        var page = (await engine.ListAsync(shop, new("", null, 1), default)).Value;
        Assert.Equal(("a", "a"), (page.Keys[0].Key.Text, page.Cursor));
        Assert.Equal(["bank", "shop"], (await engine.ApplicationsAsync(shop, default)).Value);
    }

    [Fact]
    public async Task A_full_disk_refuses_them_and_lets_them_be_deleted()
    {
        await SetAsync("shop", "k");
        foreach (var disk in _cluster.Disks.Values) disk.Room = DiskRoom.Full;
        await Poll.UntilAsync("all know it", () =>
            _cluster.Hosts.Values.All(host => host.Services.Refusals.NoRoom is not null));
        var (key, ids) = (KeyOf("shop", "k"), _cluster["A"].Ids);
        Assert.IsNotType<Outcome.Committed>(
            await _cluster["A"].Store.ChangeAsync(key, Change.Set(ids.Next(), Bench.Text("w")), default));
        Assert.IsType<Outcome.Committed>(
            await _cluster["A"].Store.ChangeAsync(key, Change.Delete(ids.Next()), default));
    }

    private static Key KeyOf(string application, string key) => Applications.Stored(application, Key.From(key));

    private async Task SetAsync(string name, string key) => Assert.IsType<Outcome.Committed>(
        await _cluster["A"].Store.ChangeAsync(
            KeyOf(name, key), Change.Set(_cluster["A"].Ids.Next(), Bench.Text("v")), default).AsTask().Soon());
}
