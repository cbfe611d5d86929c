using Microsoft.Extensions.Configuration;
using Orleans.Streaming.Diagnostics;
using Orleans.Streams;
using Orleans.TestingHost;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>Streams in a TestCluster with an embedded store, whose client sends through the silos.</summary>
[Tier(2)]
public sealed class StreamClusterTests : IAsyncLifetime
{
    private readonly TestCluster _cluster = new TestClusterBuilder(2).UseOrleansKv()
        .AddSiloBuilderConfigurator<Streams>().AddClientBuilderConfigurator<Streams>().Build();

    public Task InitializeAsync() => _cluster.DeployAsync();

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Queues_move_between_silos_and_a_subscriber_that_is_behind_loses_nothing()
    {
        var inboxes = Enumerable.Range(0, 16).Select(_ => new Inbox()).ToArray();
        var isFailing = true;
        foreach (var inbox in inboxes)
            inbox.Handle = e => isFailing && e == "3" ? throw new IOException() : Task.CompletedTask;
        await SendAsync(inboxes, 1, 5);
        await Task.WhenAll(inboxes.Select(inbox => inbox.UntilAsync("2")));
        await _cluster.StopSiloAsync(_cluster.SecondarySilos[0]).Soon();
        await _cluster.StartAdditionalSiloAsync().Soon();
        await SendAsync(inboxes, 6, 10);
        isFailing = false;
        await Task.WhenAll(inboxes.Select(inbox => inbox.UntilAsync("10")));
        Assert.All(inboxes, inbox => Assert.Equal(Inbox.Numbers(1, 10), inbox.Events.Distinct()));
    }

    [LongFact]
    public async Task A_stream_is_not_dropped_as_inactive_while_its_subscriber_is_behind()
    {
        var (slow, idle, held) = (new Inbox(), new Inbox(), new TaskCompletionSource());
        slow.Handle = _ => held.Task;
        var dropped = new Dropped(idle.Implicit(_cluster.Client).StreamId);
        using var listening = StreamingEvents.AllEvents.Subscribe(dropped);
        await SendAsync([slow], 1, 3);
        await SendAsync([idle], 1, 1);
        await dropped.Task.Soon();
        held.SetResult();
        await slow.UntilAsync("3");
        Assert.Equal(Inbox.Numbers(1, 3), slow.Events);
    }

    private Task SendAsync(Inbox[] inboxes, int first, int last) => Task.WhenAll(inboxes.Select(async inbox =>
    {
        foreach (var number in Inbox.Numbers(first, last)) await inbox.Implicit(_cluster.Client).OnNextAsync(number);
    })).Soon();

    private sealed class Streams : ISiloConfigurator, IClientBuilderConfigurator
    {
        public void Configure(ISiloBuilder siloBuilder) => siloBuilder.AddOrleansKvStreams(
            Inbox.Provider, o => o.QueueCount = 8, stream => stream.ConfigurePullingAgent(agent =>
                agent.Configure(o => o.StreamInactivityPeriod = TimeSpan.FromSeconds(10))));

        public void Configure(IConfiguration configuration, IClientBuilder clientBuilder) =>
            clientBuilder.AddOrleansKvStreams(Inbox.Provider);
    }

    private sealed class Dropped(StreamId stream)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously),
            IObserver<StreamingEvents.StreamingEvent>
    {
        public void OnNext(StreamingEvents.StreamingEvent value)
        {
            if (value is StreamingEvents.StreamInactive e && e.StreamId == stream) TrySetResult();
        }

        public void OnCompleted()
        {
        }

        public void OnError(Exception error) => TrySetException(error);
    }
}
