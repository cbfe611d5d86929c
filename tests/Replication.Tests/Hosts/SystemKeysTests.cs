using OrleansKv.Replication.Support;
using OrleansKv.Replication.Watching;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Hosts;

/// <remarks>docs/internals/protocol.md, rules R50, R51 and R111.</remarks>
public sealed class SystemKeysTests : IAsyncLifetime
{
    private const string In = "membership/";

    private HostCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await HostCluster.FormedAsync("A", "B", "C");

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_compare_and_set_succeeds_only_at_the_current_revision_at_whichever_node()
    {
        var created = await CommittedAsync(SetAsync("A", "k", "1", null));
        Assert.Equal(new Outcome.ConditionFailed(created), await SetAsync("B", "k", "2", null));
        Assert.Equal(new Outcome.ConditionFailed(created), await SetAsync("B", "k", "2", created + 1));
        var changed = await CommittedAsync(SetAsync("B", "k", "2", created));
        Assert.Equal(("2", changed), await GetAsync("C", "k"));
        Assert.IsType<Outcome.ConditionFailed>(await Keys("C").DeleteAsync(In + "k", created, default).Soon());
        await CommittedAsync(Keys("C").DeleteAsync(In + "k", changed, default));
        Assert.Null(await GetAsync("A", "k"));
    }

    [Fact]
    public async Task Clears_leave_system_keys_alone_while_a_node_is_away_and_after_it_is_back()
    {
        var revision = await CommittedAsync(SetAsync("A", "k", "1", null));
        await _cluster.SetAsync("A", "k", "of a client");
        await ClearAsync();
        await _cluster.StopAsync("C");
        await ClearAsync();
        revision = await CommittedAsync(SetAsync("A", "k", "2", revision));
        await _cluster.StartAsync("C");
        await _cluster.ReadyAsync("A", "B", "C");
        foreach (var at in new[] { "A", "B", "C" })
        {
            Assert.Equal(("2", revision), await GetAsync(at, "k"));
            Assert.Null(await _cluster.GetAsync(at, "k"));
        }
        await Poll.UntilAsync(
            "C has caught up", () => _cluster["C"].Replica.Store.Read(KeyOf("k"))?.Entry?.Revision == revision);
        await _cluster.StopAsync("A");
        Assert.Equal(("2", revision), await GetAsync("C", "k"));
    }

    [Fact]
    public async Task A_list_has_the_system_keys_of_a_prefix_and_those_of_clients_are_hidden()
    {
        foreach (var name in new[] { "b/2", "b/1", "a", "c" }) await CommittedAsync(SetAsync("A", name, name, null));
        await _cluster.SetAsync("B", "b/3", "of a client");
        var found = await Keys("C").ListAsync(In + "b/", default).Soon();
        Assert.Equal(["b/1", "b/2"], found!.Select(entry => entry.Name[In.Length..]));
        Assert.Equal("b/1", System.Text.Encoding.UTF8.GetString(found![0].Value.Bytes.Span));
        Assert.Equal(4, (await Keys("B").ListAsync(In, default).Soon())!.Count);
    }

    /// <summary>Two keys of clients are before the system keys in byte order and two are after them.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(10)]
    public async Task Clients_list_and_watch_everything_but_system_keys(int limit)
    {
        await using var watch = await Follower.StartAsync(_cluster["B"], "_");
        string[] names = ["_", "_.", "_0", "_a"];
        foreach (var name in names) await _cluster.SetAsync("A", name, "v");
        for (var i = 0; i < 5; i++) await CommittedAsync(SetAsync("A", $"{i}", "v", null));
        var listed = new List<string>();
        string? after = null;
        do
        {
            var page = await _cluster["B"].Store.ListAsync(new("_", after, limit), default).AsTask().Soon();
            Assert.Null(page.Error);
            listed.AddRange(page.Keys.Select(entry => entry.Key.Text));
            after = page.Cursor;
            Assert.DoesNotContain("_/", after ?? "", StringComparison.Ordinal);
        }
        while (after is not null);
        Assert.Equal(names, listed);

        await _cluster.SetAsync("A", "_b", "last");
        await watch.SeesAsync("_b=last");
        await using var snapshot = await Follower.StartAsync(_cluster["C"], snapshot: true);
        await snapshot.SeesAsync("Synced");
        string[] seen = [.. watch.Delivered, .. snapshot.Delivered];
        Assert.DoesNotContain(seen, text => text.StartsWith("_/", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_a_majority_nothing_is_answered_as_absent_or_as_written()
    {
        await CommittedAsync(SetAsync("A", "k", "1", null));
        await _cluster.StopAsync("B");
        await _cluster.StopAsync("C");
        Assert.IsType<ReadResult.Unavailable>(await Keys("A").GetAsync(In + "k", default).Soon());
        Assert.IsNotType<Outcome.Committed>(await SetAsync("A", "other", "1", null));
        Assert.Null(await Keys("A").ListAsync(In, default).Soon());
    }

    [Fact]
    public async Task System_keys_are_written_although_the_disks_are_full()
    {
        foreach (var disk in _cluster.Disks.Values) disk.Room = DiskRoom.Full;
        await Poll.UntilAsync("all know it", () =>
            _cluster.Hosts.Values.All(host => host.Services.Refusals.NoRoom is not null));
        await CommittedAsync(SetAsync("A", "k", "1", null));
        Assert.IsNotType<Outcome.Committed>(await _cluster.SetAsync("A", "k", "1"));
    }

    private static Key KeyOf(string name) => Key.TryCreateAny($"_/{In}{name}", out var key, out _) ? key : default;

    private static async Task<long> CommittedAsync(Task<Outcome> change) =>
        Assert.IsType<Outcome.Committed>(await change.Soon()).Revision;

    private SystemKeys Keys(string at) => _cluster[at].SystemKeys;

    private Task<Outcome> SetAsync(string at, string name, string text, long? revision) =>
        Keys(at).CompareAndSetAsync(In + name, Bench.Text(text), revision, default).Soon();

    private async Task<(string, long)?> GetAsync(string at, string name)
    {
        var read = await Keys(at).GetAsync(In + name, default).Soon();
        return read switch
        {
            ReadResult.Found found => (System.Text.Encoding.UTF8.GetString(found.Value.Bytes.Span), found.Revision),
            ReadResult.Absent => null,
            _ => throw new InvalidOperationException(read.ToString()),
        };
    }

    private async Task ClearAsync() => Assert.IsType<Outcome.Committed>(
        await _cluster["A"].Store.ClearAsync(0, CancellationToken.None).AsTask().Soon());
}
