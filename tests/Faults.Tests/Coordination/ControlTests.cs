using System.Net;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using OrleansKv.Client;

namespace OrleansKv.Faults.Coordination;

/// <summary>
/// Negative controls for <see cref="LockAndQueueTests"/>: its callers use a real node through a handler that breaks one
/// rule of the store, and the judge must report that. Without the handler, it must report nothing.
/// </summary>
public sealed class ControlTests(ControlTests.OneNode node) : IClassFixture<ControlTests.OneNode>
{
    private delegate Task<HttpResponseMessage> Send(HttpRequestMessage request);

    private delegate Task<HttpResponseMessage> Tamper(HttpRequestMessage request, Send send);

    [Fact]
    public Task A_store_that_grants_a_held_lock_is_caught() => AssertCaughtAsync(
        "two holders overlap",
        (request, send) =>
        {
            request.Headers.IfNoneMatch.Clear();
            return send(request);
        },
        async (client, name) =>
        {
            var load = new LockLoad(name, CancellationToken.None);
            await load.WriteOnceAsync(client);
            await load.AcquireTwiceAsync(client);
            return (await load.ReadHistoryAsync(client)).Violations();
        });

    [Fact]
    public Task A_store_that_ignores_the_fence_of_a_broken_lock_is_caught() =>
        AssertCaughtAsync("a lost lease wrote", DropComparisonsAsync, async (client, name) =>
        {
            var load = new LockLoad(name, CancellationToken.None);
            await Poll.UntilAsync("a write is sent after the loss", async () =>
            {
                await load.BreakAsync(client);
                return load.Fenced > 0;
            });
            return (await load.ReadHistoryAsync(client)).Violations();
        });

    [Fact]
    public Task A_store_that_keeps_an_entry_after_its_take_is_caught()
    {
        var deletes = 0;
        return AssertCaughtAsync(
            "an item was taken twice",
            async (request, send) => request.Method == HttpMethod.Delete && deletes++ == 0
                ? new(HttpStatusCode.NoContent) { Headers = { ETag = request.Headers.IfMatch.Single() } }
                : await send(request),
            UseQueueAsync);
    }

    [Fact]
    public Task A_store_that_loses_a_push_is_caught() => AssertCaughtAsync(
        "items were lost",
        (request, send) =>
        {
            if (request.RequestUri!.AbsolutePath == "/_/push")
                request.RequestUri = new(request.RequestUri, "/_/push?prefix=elsewhere/");
            return send(request);
        },
        UseQueueAsync);

    private static async Task<HttpResponseMessage> DropComparisonsAsync(HttpRequestMessage request, Send send)
    {
        if (request.RequestUri!.AbsolutePath != "/_/txn") return await send(request);
        var transaction = JsonNode.Parse(await request.Content!.ReadAsStringAsync())!.AsObject();
        transaction.Remove("if");
        request.Content = JsonContent.Create(transaction);
        return await send(request);
    }

    private static async Task<IEnumerable<string>> UseQueueAsync(IKeyValueClient client, string name)
    {
        var load = new QueueLoad(name);
        for (var i = 0; i < 3; i++) await load.PushAsync(client);
        return (await load.DrainAsync(client)).Violations();
    }

    private async Task AssertCaughtAsync(
        string violation, Tamper tamper, Func<IKeyValueClient, string, Task<IEnumerable<string>>> run)
    {
        Assert.Empty(await RunAsync((request, send) => send(request)));
        Assert.Contains(await RunAsync(tamper), found => found.StartsWith(violation, StringComparison.Ordinal));

        async Task<IEnumerable<string>> RunAsync(Tamper handle)
        {
            using var client = new HttpKeyValueClient(new()
            {
                Nodes = { node.Address },
                CreateHandler = () => new TamperingHandler(handle),
            });
            return await run(client, $"{Guid.NewGuid():N}").Soon();
        }
    }

    public sealed class OneNode : IAsyncLifetime
    {
        private readonly LocalCluster _cluster = new(hasSilos: false, names: "A");

        public string Address => _cluster.A.Http;

        public Task InitializeAsync() => _cluster.StartAsync();

        public Task DisposeAsync() => _cluster.DisposeAsync().AsTask();
    }

    private sealed class TamperingHandler(Tamper tamper)
        : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken) =>
            tamper(request, changed => base.SendAsync(changed, cancellationToken));
    }
}
