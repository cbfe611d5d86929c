using Microsoft.Extensions.DependencyInjection;
using OrleansKv.Client.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Client.Tests;

/// <summary>What is built on lists and watches: their typed forms, and the state of the connection.</summary>
public sealed class StreamTests : IAsyncLifetime
{
    private KvCluster _cluster = null!;

    public async Task InitializeAsync() => _cluster = await KvCluster.StartAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task A_typed_list_reports_values_of_other_types_and_continues()
    {
        var store = _cluster.Client();
        await store.SetStringAsync("p/1", "text");
        await store.SetAsync<Price?>("p/2", null);
        await store.SetAsync("p/3", new { cents = -1 }, new() { TimeToLive = TimeSpan.FromHours(1) });
        await store.BatchAsync([new BatchOperation.Set("p/4", Value.FromJson(new Price(4)))]);
        var entries = await store.ListAsync<Price>("p/").ToListAsync();
        Assert.Equal([false, false, false, true], entries.Select(entry => entry.IsReadable));
        Assert.Contains("negative", entries[2].Error, StringComparison.Ordinal);
        Assert.Equal(new(4), entries[3].Value);
        Assert.Equal("""{"cents":4}""", await store.GetStringAsync("p/4"));
    }

    [Fact]
    public async Task A_typed_set_returns_its_outcome_and_a_touch_its_revision()
    {
        var store = _cluster.Client();
        var set = Assert.IsType<WriteResult.Committed>(await store.TrySetAsync("k", new Price(1), new()));
        Assert.IsType<WriteResult.ConditionFailed>(await store.TrySetAsync("k", new Price(2), WriteOptions.IfAbsent));
        var touched = await store.TouchAsync("k", TimeSpan.FromHours(1), ifRevision: set.Revision);
        Assert.Equal(touched, (await store.FindAsync<Price>("k"))!.Revision);
        await Assert.ThrowsAsync<ConditionFailedException>(() => store.TouchAsync("k", null, set.Revision));
        Assert.True(await store.TouchAsync("k", null, default));
    }

    [Fact]
    public async Task A_typed_watch_reports_values_of_other_types_and_its_connection()
    {
        _cluster.A.Fault = new EventScript()
            .Then(Put("p/1", "[]")).ThenStatus(503).ThenSilence(Put("p/2", """{"cents":2}""")).AnswerAsync;
        var store = _cluster.Client();
        Assert.Collection(
            await store.WatchAsync<Price>("p/", new() { ReportConnection = true }).Take(4).ToListAsync(),
            e => Assert.Equal("p/1", Assert.IsType<StoreEvent.Unreadable>(e).Key),
            e => Assert.Contains(_cluster.A.Address, Assert.IsType<StoreEvent.Disconnected>(e).Reason),
            e => Assert.IsType<StoreEvent.Reconnected>(e),
            e => Assert.Equal(new(2), Assert.IsType<StoreEvent.Put<Price>>(e).Value));
        Assert.Throws<ArgumentException>("options", () => store.WatchAsync<Price>("", new() { Values = false }));
    }

    [Theory]
    [InlineData(true, "Ready Disconnected Reconnected Disconnected Reconnected Synced")]
    [InlineData(false, "Ready Synced")]
    public async Task A_watch_over_Orleans_reports_its_connection_only_on_request(bool report, string expected)
    {
        static WatchPage Page(WatchKind kind) => new() { Events = [new() { Kind = kind, Token = "t" }] };
        var pages = new Queue<WatchPage?>(
        [
            Page(WatchKind.Ready), null, new() { Unavailable = "It stops." }, Page(WatchKind.Idle), new(),
            Page(WatchKind.Synced),
        ]);
        var silo = Stub.Of<IStoreGrain>(_ => Task.FromResult(pages.Dequeue() ?? throw new TimeoutException()));
        await using var services = new ServiceCollection()
            .AddLogging().AddSingleton(Stub.Of<IGrainFactory>(_ => silo)).AddOrleansKvGrainClient()
            .BuildServiceProvider();
        var events = services.GetRequiredService<IKeyValueClient>().WatchAsync("", new() { ReportConnection = report });
        var names = expected.Split(' ');
        Assert.Equal(names, await events.Take(names.Length).Select(e => e.GetType().Name).ToArrayAsync());
    }

    private static string Event(string kind, string data = "{}") => $"event: {kind}\nid: t\ndata: {data}\n\n";

    private static string Put(string key, string json) =>
        Event("put", $$"""{"key":"{{key}}","revision":1,"value":{{json}},"contentType":"application/json"}""");

    private sealed record Price(int Cents)
    {
        public int Cents { get; } = Cents >= 0 ? Cents : throw new ArgumentException("A price is not negative.");
    }
}
