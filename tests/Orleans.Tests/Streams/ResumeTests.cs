using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <remarks>docs/streams.md, Resuming and Orleans clients.</remarks>
[Tier(2)]
public sealed class ResumeTests(StoreCluster cluster) : StreamTest(cluster)
{
    [Fact]
    public async Task A_token_of_another_provider_is_reported_and_skips_no_event()
    {
        await RestartAsync();
        // The first one names the entry of the first event, but a batch that it does not have.
        foreach (var token in new EventSequenceTokenV2[] { new(1051), new(2702051), new(long.MaxValue), new Other() })
        {
            var (grain, client) = (new Inbox { Saved = token }, new Inbox());
            await grain.Implicit(Grains).OnNextAsync("1");
            await grain.UntilAsync("1");
            await Poll.UntilAsync("it is reported", () => grain.Errors.Any(e => e is QueueCacheMissException));
            await UntilLoggedAsync($"{grain.Key} resumes from");
            await client.Explicit(Grains).SubscribeAsync(client, token);
            if (token.SequenceNumber != 1051) await Poll.UntilAsync("no event is needed", () => !client.Errors.IsEmpty);
            await client.Explicit(Grains).OnNextAsync("1");
            await client.UntilAsync("1");
        }
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task A_token_older_than_the_retention_is_reported_before_every_retained_event(bool isImplicit)
    {
        await RestartAsync();
        var inbox = new Inbox();
        if (!isImplicit) await inbox.Explicit(Grains).SubscribeAsync(inbox);
        foreach (var number in Inbox.Numbers(1, 4)) await Stream().OnNextAsync(number);
        await inbox.UntilAsync("4");
        await UntilAllAreReadAsync(lagging: 0);
        await Running.StopAsync().Soon();
        var oldest = inbox.TokenOf("3").SequenceNumber / EventBatch.PerEntry;
        await StoreAsync(await CheckpointAsync() with { Oldest = oldest });
        await RestartAsync();

        var errorsAtEvents = new ConcurrentQueue<int>();
        inbox.Handle = _ =>
        {
            errorsAtEvents.Enqueue(inbox.Errors.Count);
            return Task.CompletedTask;
        };
        inbox.Saved = inbox.TokenOf("1");
        if (!isImplicit) await Stream().SubscribeAsync(inbox, inbox.Saved);
        await Stream().OnNextAsync("5");
        await inbox.UntilAsync("5");
        Assert.Equal(["1", "2", "3", "4", "3", "4", "5"], inbox.Events);
        Assert.Equal([1, 1, 1], errorsAtEvents);
        Assert.Contains("retention", Assert.IsType<QueueCacheMissException>(Assert.Single(inbox.Errors)).Message);

        IAsyncStream<string> Stream() => isImplicit ? inbox.Implicit(Grains) : inbox.Explicit(Grains);
    }

    [Fact]
    public async Task A_replay_is_stored_before_its_first_event_and_continues_after_a_restart()
    {
        await RestartAsync();
        var (inbox, stored) = (new Inbox(), 0);
        inbox.Handle = async item =>
        {
            if (item == "1") stored = (await CheckpointAsync()).Lagging!.Length;
            if (item == "59") throw new IOException();
        };
        await Task.WhenAll(Inbox.Numbers(1, 150).Select(number => inbox.Explicit(Grains).OnNextAsync(number)));
        await UntilAllAreReadAsync(lagging: 0);
        await SubscribeAsync(inbox, replays: true);
        await inbox.UntilAsync("58");
        await Running.StopAsync().Soon();
        inbox.Handle = _ => Task.CompletedTask;
        await RestartAsync();
        await inbox.UntilAsync("150");
        Assert.Equal(Inbox.Numbers(1, 150), inbox.Events);
        Assert.Equal(1, stored);
    }

    [Fact]
    public async Task A_replay_waits_while_its_checkpoint_cannot_be_stored()
    {
        await RestartAsync();
        var (inbox, refusals) = (new Inbox(), 0);
        await inbox.Explicit(Grains).OnNextAsync("1");
        await UntilAllAreReadAsync(lagging: 0);
        Cluster.Fault = (context, next) =>
        {
            if (context.Request.Method != "PUT" || !context.Request.Path.Value!.Contains("checkpoints")) return next();
            Interlocked.Increment(ref refusals);
            context.Request.Headers.IfMatch = "malformed"; // the client does not retry this refusal
            return next();
        };
        await SubscribeAsync(inbox, replays: true);
        await Poll.UntilAsync("the checkpoint keeps failing", () => Volatile.Read(ref refusals) >= 5);
        Assert.Empty(inbox.Events);
        Cluster.Fault = null;
        await inbox.UntilAsync("1");
    }

    [Fact]
    public async Task A_checkpoint_as_version_0_4_stored_it_covers_a_failing_subscriber()
    {
        await RestartAsync();
        var inbox = FailingAt("2");
        foreach (var number in Inbox.Numbers(1, 3)) await inbox.Implicit(Grains).OnNextAsync(number);
        await inbox.UntilAsync("1");
        await Running.StopAsync().Soon();
        await StoreAsync(await CheckpointAsync() with { Read = null, Lagging = null });
        inbox.Handle = _ => Task.CompletedTask;
        await RestartAsync();
        await inbox.UntilAsync("3");
        Assert.Equal(Inbox.Numbers(1, 3), inbox.Events);
    }

    [Fact]
    public async Task With_System_Text_Json_subscriptions_of_both_serializers_are_read()
    {
        var inbox = new Inbox();
        foreach (var number in Inbox.Numbers(1, 3))
        {
            await RestartAsync(silo =>
            {
                if (number != "1") silo.UseSystemTextJsonGrainStorageSerializer();
                // The state keeps its producer, as after a crash.
                silo.AddOutgoingGrainCallFilter(
                    call => call.MethodName == "UnregisterProducer" ? throw new IOException() : call.Invoke());
            });
            if (number == "1") await SubscribeAsync(inbox);
            await inbox.Explicit(Grains).OnNextAsync(number);
            await inbox.UntilAsync(number);
        }
        await Grains.GetGrain<IManagementGrain>(0).ForceActivationCollection(TimeSpan.Zero);
        var second = new Inbox { Stream = inbox.Key };
        await SubscribeAsync(second);
        await inbox.Explicit(Grains).OnNextAsync("4");
        await Task.WhenAll(inbox.UntilAsync("4"), second.UntilAsync("4"));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_client_that_only_listens_gets_all_events_after_it_has_lost_all_gateways(bool isDropped)
    {
        await RestartAsync();
        var host = await StartAsync(builder => builder.UseOrleansClient(client => client
            .UseOrleansKvClustering(o => Connect(o.Http)).AddOrleansKvStreams(Inbox.Provider)
            .Configure<TypeManagementOptions>(o => o.TypeMapRefreshInterval = TimeSpan.FromHours(1))));
        var inbox = new Inbox();
        var stream = inbox.Explicit(host.Services.GetRequiredService<IClusterClient>());
        var handle = await stream.SubscribeAsync(inbox);
        await inbox.Explicit(Grains).OnNextAsync("1");
        await inbox.UntilAsync("1");
        // This silo has no gateway.
        await RestartAsync(silo => silo.Configure<EndpointOptions>(o => o.GatewayPort = 0)
            .Configure<SiloMessagingOptions>(o => o.ClientDropTimeout = TimeSpan.FromSeconds(isDropped ? 1 : 600)));
        await inbox.Explicit(Grains).OnNextAsync("2");
        await UntilAllAreReadAsync(lagging: isDropped ? 0 : 1);
        await RestartAsync();
        if (isDropped) await Poll.UntilAsync("it has subscribed again", RenewAsync);
        await inbox.UntilAsync("2");
        Assert.Equal(isDropped ? ["1", "1", "2"] : ["1", "2"], inbox.Events);

        async Task<bool> RenewAsync()
        {
            try
            {
                if (!(await stream.GetAllSubscriptionHandles()).Contains(handle))
                    handle = await stream.SubscribeAsync(inbox, inbox.TokenOf("1"));
                return true;
            }
            catch (Exception e) when (e is OrleansException or TimeoutException)
            {
                return false;
            }
        }
    }

    [GenerateSerializer]
    internal sealed class Other : EventSequenceTokenV2;
}
