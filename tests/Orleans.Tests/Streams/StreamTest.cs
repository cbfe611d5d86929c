using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Runtime.Providers;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>A test with one silo at a time, whose subscribers fail or resume.</summary>
public abstract class StreamTest(StoreCluster cluster) : ProviderTest(cluster)
{
    protected IHost Running { get; private set; } = null!;

    protected IClusterClient Grains => Running.Services.GetRequiredService<IClusterClient>();

    /// <summary>Between two attempts of a delivery.</summary>
    protected TimeSpan Pause { get; set; } = TimeSpan.FromMilliseconds(50);

    protected Action<StreamPullingAgentOptions> Agent { get; set; } = _ => { };

    protected static Inbox FailingAt(string item) =>
        new() { Handle = each => each == item ? throw new IOException("Out of paper.") : Task.CompletedTask };

    /// <summary>Stops the silo, if there is one, and starts the next.</summary>
    protected async Task RestartAsync(Action<ISiloBuilder>? configure = null)
    {
        await (Running?.StopAsync() ?? Task.CompletedTask).Soon();
        Running = await StartSiloAsync(silo =>
        {
            silo.ConfigureLogging(logging => logging.AddFilter("OrleansKv.Streaming", LogLevel.Warning))
                .Configure<SiloMessagingOptions>(o => o.ResponseTimeout = 2 * Poll.Patience)
                .AddOrleansKvStreams(Inbox.Provider, null, stream =>
                {
                    stream.ConfigurePullingAgent(options => options.Configure(Agent));
                    stream.ConfigureComponent<IMessageDeliveryBackoffProvider>((_, _) => new Backoff(Pause));
                });
            configure?.Invoke(silo);
        });
    }

    protected Task SubscribeAsync(Inbox inbox, bool replays = false) =>
        Grains.GetGrain<ISubscriber>(inbox.Key).SubscribeAsync(replays);

    protected Task UntilAllAreReadAsync(int lagging) => Poll.UntilAsync($"all are read, and {lagging} lag", async () =>
        await CheckpointAsync() is var stored && stored.Lagging?.Length == lagging
        && stored.Read > (await KeysAsync($"streams/{Inbox.Provider}/events/")).Count);

    private protected async Task<QueueCheckpoint> CheckpointAsync() =>
        await KeysAsync($"streams/{Inbox.Provider}/checkpoints/") is [var stored]
            ? QueueCheckpoint.Parse(stored.Value!)
            : QueueCheckpoint.Start;

    private protected Task StoreAsync(QueueCheckpoint checkpoint) =>
        Store().SetAsync($"streams/{Inbox.Provider}/checkpoints/0", checkpoint.ToValue(), null, default);

    private sealed class Backoff(TimeSpan pause) : IMessageDeliveryBackoffProvider
    {
        public TimeSpan Next(int attempt) => pause;
    }
}
