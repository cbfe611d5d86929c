using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>The stream provider in silos and clients whose store runs elsewhere.</summary>
public sealed class StreamTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private const string Entries = $"streams/{Inbox.Provider}/events/";

    [Fact]
    public async Task Subscribers_get_the_events_of_each_producer_once_and_in_order_although_answers_are_lost()
    {
        var client = ClientOf(await StartStreamsAsync());
        var (implicitly, explicitly, pushes) = (new Inbox(), new Inbox(), 0);
        await client.GetGrain<ISubscriber>(explicitly.Key).SubscribeAsync();
        Cluster.Fault = (context, next) => IsPush(context) && Interlocked.Increment(ref pushes) % 10 == 1
            ? StoreCluster.LoseAnswerAsync(context, next)
            : next();
        foreach (var (inbox, stream) in new[]
            { (implicitly, implicitly.Implicit(client)), (explicitly, explicitly.Explicit(client)) })
        {
            // One producer waits for each event, and the other one does not.
            var hasty = Task.WhenAll(Inbox.Numbers(1, 2500).Select(number => stream.OnNextAsync(number)));
            foreach (var number in Inbox.Numbers(1, 10)) await stream.OnNextAsync($"-{number}");
            await hasty.Soon();
            RequestContext.Set("trace", 7);
            await stream.OnNextBatchAsync(["batch", "end"]);
            RequestContext.Clear();
            await inbox.UntilAsync("end");
            Assert.Equal(Inbox.Numbers(1, 2500), inbox.Events.Where(e => char.IsDigit(e[0])));
            Assert.Equal(Inbox.Numbers(1, 10), inbox.Events.Where(e => e[0] == '-').Select(e => e[1..]));
            Assert.Equal((2512, 7), (inbox.Events.Length, inbox.LastContext));
        }
        Assert.NotEmpty(await KeysAsync("state/pubsubrendezvous/"));
    }

    [Theory, Tier(2)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_event_is_stored_once_if_the_grain_that_gathers_entries_fails(bool hasStoredIt)
    {
        var calls = 0;
        var client = ClientOf(await StartSiloAsync(silo => silo.AddOrleansKvStreams(Inbox.Provider)
            .AddIncomingGrainCallFilter(async call =>
            {
                if (call.Grain is not QueueGatherer || hasStoredIt) await call.Invoke();
                if (call.Grain is not QueueGatherer) return;
                Interlocked.Increment(ref calls);
                throw new InvalidOperationException("The answer is lost.");
            })));
        var inbox = new Inbox();
        foreach (var number in Inbox.Numbers(1, 3)) await inbox.Implicit(client).OnNextAsync(number);
        await inbox.UntilAsync("3");
        await Poll.UntilAsync("the grain was called", () => Volatile.Read(ref calls) > 0);
        Assert.Equal(Inbox.Numbers(1, 3), inbox.Events);
    }

    [Fact, Tier(2)]
    public async Task After_a_restart_consumers_resume_from_their_tokens_also_within_a_batch()
    {
        var silo = await StartStreamsAsync();
        var (first, listening, client) = (new Inbox(), new Inbox(), ClientOf(silo));
        await client.GetGrain<ISubscriber>(first.Key).SubscribeAsync();
        foreach (var stream in new[] { first.Explicit(client), listening.Implicit(client) })
        {
            await stream.OnNextAsync("1");
            await stream.OnNextBatchAsync(Inbox.Numbers(2, 5));
            await stream.OnNextAsync("6");
        }
        await Task.WhenAll(first.UntilAsync("6"), listening.UntilAsync("6"));
        await UntilDeliveredAsync();
        await silo.StopAsync().Soon();
        client = ClientOf(await StartStreamsAsync());

        // No new event is needed for these.
        var (late, all) = (new Inbox(), new Inbox());
        await first.Explicit(client).SubscribeAsync(late, first.TokenOf("3"));
        await first.Explicit(client).SubscribeAsync(all, StreamSubscriptionStartPosition.EarliestAvailable);
        await Task.WhenAll(late.UntilAsync("6"), all.UntilAsync("6"));
        Assert.Equal(Inbox.Numbers(3, 6), late.Events);
        Assert.Equal(Inbox.Numbers(1, 6), all.Events);

        listening.Saved = listening.TokenOf("2");
        await Task.WhenAll(first.Explicit(client).OnNextAsync("7"), listening.Implicit(client).OnNextAsync("7"));
        await Task.WhenAll(first.UntilAsync("7"), listening.UntilAsync("7"));
        Assert.Equal(Inbox.Numbers(1, 7), first.Events);
        Assert.Equal(Inbox.Numbers(3, 7), listening.Events.Skip(6).SkipWhile(e => e == "2"));
    }

    [Fact, Tier(2)]
    public async Task Only_delivered_events_are_trimmed_and_a_slow_subscriber_delays_no_other()
    {
        var client = ClientOf(await StartStreamsAsync(o => o.Retention = TimeSpan.Zero));
        var (slow, fast, held) = (new Inbox(), new Inbox(), new TaskCompletionSource());
        slow.Handle = _ => held.Task;
        await fast.Implicit(client).OnNextAsync("before");
        await slow.Implicit(client).OnNextAsync("held");
        // More than the memory of a queue holds.
        var large = Inbox.Numbers(1, 20).Select(number => number.PadRight(900_000)).ToArray();
        await slow.Implicit(client).OnNextAsync("evicted");
        foreach (var item in large) await fast.Implicit(client).OnNextAsync(item);
        await fast.UntilAsync(large[^1]);
        await Poll.UntilAsync("one entry is trimmed", async () => await CountAsync() == 22);
        held.SetResult();
        await slow.UntilAsync("evicted");
        await Poll.UntilAsync("all are trimmed", async () => await CountAsync() == 0);
        await slow.Implicit(client).OnNextAsync("after");
        await slow.UntilAsync("after");
        Assert.Equal(["held", "evicted", "after"], slow.Events);
    }

    [Theory]
    [InlineData(1, 1, 3, "1 2")]
    [InlineData(3, 3, 3, "")]
    [InlineData(1, 4, 6, "1 2 4 5")]
    [InlineData(6, 6, 6, "")]
    public async Task A_reader_skips_missing_entries_only_below_a_head_that_it_has_seen(
        long from, long afterHead, long to, string positions)
    {
        var (store, serializer) = (Store(), Serializers.GetRequiredService<Serializer>());
        var queues = new StoredQueues(Inbox.Provider, store, new());
        var entry = serializer.SerializeToArray<StoredEvents[]>([StoredEvents.None(StreamId.Create("any", 1))]);
        foreach (var position in new[] { 1, 2, 4, 5, 7 })
            await store.SetAsync(
                SequenceKeys.KeyAt(queues.EntriesOf(0), position), new(entry, Value.Binary), null, default);
        var page = await new QueueStore(queues, 0, serializer, Log).ReadAsync(from, afterHead, true, default);
        Assert.Equal(positions, string.Join(' ', page.Batches.Select(batch => batch.Sequence / EventBatch.PerEntry)));
        Assert.Equal((from, to), (page.From, page.To));
    }

    [Fact]
    public async Task An_event_that_is_too_large_or_not_stored_fails_its_call_and_the_stream_continues()
    {
        var client = ClientOf(await StartStreamsAsync());
        var inbox = new Inbox();
        var stream = inbox.Implicit(client);
        var tooLarge = await Assert.ThrowsAsync<OrleansException>(() => stream.OnNextAsync(new('x', 1_000_000)));
        Assert.Contains($"stream {stream.StreamId} take 1,000,", tooLarge.Message);
        Cluster.Fault = (context, next) => IsPush(context) ? FullAsync(context.Response) : next();
        var refused = await Assert.ThrowsAsync<OrleansException>(() => stream.OnNextAsync("refused"));
        Assert.Contains("the disks are full", refused.Message);
        Cluster.Fault = null;
        await stream.OnNextAsync("stored");
        await inbox.UntilAsync("stored");
        Assert.Single(inbox.Events);
    }

    [Fact, Tier(2)]
    public async Task A_store_that_has_no_room_for_a_checkpoint_is_trimmed_of_delivered_events()
    {
        Cluster.Fault = (context, next) =>
            HttpMethods.IsPut(context.Request.Method) && context.Request.Path.Value!.Contains("checkpoints")
                ? FullAsync(context.Response)
                : next();
        var client = ClientOf(await StartStreamsAsync(o => o.Retention = TimeSpan.FromMilliseconds(100)));
        var (inbox, held) = (new Inbox(), new TaskCompletionSource());
        inbox.Handle = item => item == "2" ? held.Task : Task.CompletedTask;
        foreach (var item in Inbox.Numbers(1, 3)) await inbox.Implicit(client).OnNextAsync(item);
        await Poll.UntilAsync("one entry is trimmed", async () => await CountAsync() == 2);
        held.SetResult();
        await Poll.UntilAsync("all are trimmed", async () => await CountAsync() == 0);
        Assert.Equal(Inbox.Numbers(1, 3), inbox.Events);
        Assert.Empty(await KeysAsync($"streams/{Inbox.Provider}/checkpoints/"));

        Cluster.Fault = null;
        await Poll.UntilAsync("the checkpoint is stored", async () =>
            await KeysAsync($"streams/{Inbox.Provider}/checkpoints/") is [var stored]
            && QueueCheckpoint.Parse(stored.Value!).Oldest == 4);
    }

    [Fact, Tier(2)]
    public async Task Configuration_alone_sets_up_a_silo_and_clients_with_and_without_access_to_the_store()
    {
        await StartAsync(builder => Configure(builder, "ConnectionName=kv", "QueueCount=3", "Retention=00:10:00")
            .UseOrleans());
        var direct = await StartAsync(builder => Configure(builder, "ConnectionName=kv").UseOrleansClient());
        var relayed = await StartAsync(builder => Configure(builder).UseOrleansClient());
        var inboxes = Enumerable.Range(0, 6).Select(_ => new Inbox()).ToArray();
        foreach (var inbox in inboxes)
        {
            await inbox.Explicit(ClientOf(relayed)).SubscribeAsync(inbox);
            await inbox.Explicit(ClientOf(direct)).OnNextAsync("direct");
            await inbox.Explicit(ClientOf(relayed)).OnNextAsync("relayed");
            await inbox.UntilAsync("relayed");
            Assert.Equal(["direct", "relayed"], inbox.Events);
        }

        var other = Build(builder => Configure(builder, "ConnectionName=kv", "QueueCount=8").UseOrleansClient());
        var mismatch = await Assert.ThrowsAsync<OrleansConfigurationException>(() => other.StartAsync());
        Assert.Contains("has 3 queues in the store, and its QueueCount is 8", mismatch.Message);
    }

    [Theory]
    [InlineData("QueueCount=0", "QueueCount of the OrleansKv stream provider 'events' must be from 1 to 256")]
    [InlineData("Retention=-00:00:01", "Retention of the OrleansKv stream provider 'events' must be from zero")]
    [InlineData("Retension=1", "Retension")]
    public void A_wrong_option_is_named(string setting, string message)
    {
        var error = Assert.ThrowsAny<Exception>(() =>
            Build(builder => Configure(builder, "ConnectionName=kv", setting).UseOrleans()).Services
                .GetRequiredService<IOptionsMonitor<OrleansKvStreamOptions>>().Get(Inbox.Provider));
        Assert.Contains(message, error.Message);
    }

    private static Task FullAsync(HttpResponse response)
    {
        (response.StatusCode, response.ContentType) = (507, "application/problem+json");
        return response.WriteAsync("""{"type":"urn:orleanskv:insufficient-storage","detail":"the disks are full"}""");
    }

    private static bool IsPush(HttpContext context) =>
        context.Request.Path.Value!.EndsWith("/_/push", StringComparison.Ordinal);

    private static IClusterClient ClientOf(IHost host) => host.Services.GetRequiredService<IClusterClient>();

    private Task<IHost> StartStreamsAsync(Action<OrleansKvStreamOptions>? configure = null) =>
        StartSiloAsync(silo => silo.AddOrleansKvStreams(Inbox.Provider, o =>
        {
            o.QueueCount = 1;
            configure?.Invoke(o);
        }));

    private HostApplicationBuilder Configure(HostApplicationBuilder builder, params string[] settings)
    {
        builder.Configuration["ConnectionStrings:kv"] = string.Join(',', Cluster.Addresses);
        builder.Configuration["Orleans:Clustering:ProviderType"] = "OrleansKv";
        builder.Configuration["Orleans:Clustering:ConnectionName"] = "kv";
        foreach (var pair in settings.Append("ProviderType=OrleansKv").Select(setting => setting.Split('=')))
            builder.Configuration[$"Orleans:Streaming:{Inbox.Provider}:{pair[0]}"] = pair[1];
        return builder;
    }

    private async Task<long> CountAsync() =>
        await Client.RangeCalls.CountAsync(Store().Client, new KeyRange { Prefix = Entries });

    private Task UntilDeliveredAsync() => Poll.UntilAsync("the checkpoint is at the end", async () =>
        await KeysAsync($"streams/{Inbox.Provider}/checkpoints/") is [var stored]
        && QueueCheckpoint.Parse(stored.Value!).Next == await CountAsync() + 1);
}
