using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Providers.Notices;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>Events that would wait or be dropped unnoticed.</summary>
[Tier(2)]
public sealed class SilentStreamTests(StoreCluster cluster) : StreamTest(cluster)
{
    [Fact]
    public async Task A_queue_is_reported_while_its_checkpoint_stands_still_behind_its_head()
    {
        var silo = Build(builder => builder.UseOrleans(s => s.UseOrleansKvClustering(o => Connect(o.Http))));
        var stored = new StoredQueues(Inbox.Provider, Store(), new());
        var queue = new QueueStore(stored, 0, Serializers.GetRequiredService<Serializer>(), NullLogger.Instance);
        var unread = new UnreadQueues(Inbox.Provider, [queue], silo.Services.GetRequiredService<SiloWarnings>());
        for (var read = 1; read <= 5; read++)
        {
            await stored.AppendAsync(0, [1], $"{read}");
            await StoreAsync(QueueCheckpoint.Start with { Read = read });
            await unread.LookAsync(default);
        }
        Assert.Empty(Log.Lines);
        await stored.AppendAsync(0, [1], "last");
        for (var look = 0; look < 5; look++) await unread.LookAsync(default);
        Assert.StartsWith("Warning: No silo reads queue 0 of the stream provider 'events'.", Assert.Single(Log.Lines));
        Assert.Equal(2, Assert.Single(unread.Backlogs).Backlog.Entries);
        await StoreAsync(QueueCheckpoint.Start with { Read = 7 });
        await unread.LookAsync(default);
        Assert.Empty(unread.Backlogs);
    }

    [Fact]
    public async Task Queues_of_a_silo_that_lacks_the_provider_are_reported_and_read_once_it_has_gone()
    {
        var bare = await StartSiloAsync();
        await RestartAsync(silo => silo.Services
            .Configure<Orleans.Configuration.OrleansKvStreamOptions>(Inbox.Provider, o => o.QueueCount = 32));
        var inboxes = Enumerable.Range(0, 64).Select(_ => new Inbox()).ToArray();
        await Task.WhenAll(inboxes.Select(inbox => inbox.Implicit(Grains).OnNextAsync("1"))).Soon();
        await UntilLoggedAsync("No silo reads queue");
        var doctor = await DoctorAsync();
        Assert.Matches($"No silo reads queue .* of the stream provider events of {Service}", doctor);
        await bare.StopAsync().Soon();
        await Task.WhenAll(inboxes.Select(inbox => inbox.UntilAsync("1")));
        Assert.DoesNotContain("No silo reads", await DoctorAsync());
    }

    [Fact]
    public async Task The_event_of_a_grain_that_has_not_resumed_becomes_a_dead_letter()
    {
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(100);
        await RestartAsync();
        var inbox = new Inbox { Resumes = false };
        await SubscribeAsync(inbox);
        await inbox.Explicit(Grains).OnNextAsync("1");
        await inbox.UntilAsync("1");
        await RestartAsync();
        await inbox.Explicit(Grains).OnNextAsync("2");
        var letters = Running.Services.GetRequiredKeyedService<IStreamDeadLetters>(Inbox.Provider);
        await Poll.UntilAsync("it is given up", async () => await letters.ListAsync().AnyAsync());
        var letter = await letters.ListAsync().LastAsync();
        Assert.Matches("has no observer.*ResumeAsync", letter.Error);
        Assert.Equal(["2"], letter.GetEvents<string>());
    }

    [Fact]
    public async Task A_silo_whose_grains_send_events_while_it_stops_logs_no_error()
    {
        var inbox = new Inbox();
        await RestartAsync(silo => silo.ConfigureLogging(logging => logging.AddFilter("Orleans.", LogLevel.Warning)));
        await Grains.GetGrain<IFarewell>(inbox.Key).WakeAsync();
        await Running.StopAsync().Soon();
        Assert.DoesNotContain(Log.Lines, line => line.Contains("QueueGatherer", StringComparison.OrdinalIgnoreCase));
        await RestartAsync();
        await inbox.UntilAsync("goodbye");
    }

    [Theory]
    [InlineData("IStreamConsumerExtension", "IStreamConsumerExtension.GetSequenceToken")]
    [InlineData("StreamConsumerExtension", "StreamConsumerExtension.allStreamObservers")]
    public void A_version_of_Orleans_with_other_internals_is_named_in_one_line(string type, string member)
    {
        foreach (var changed in new[] { typeof(IOlderExtension), null })
        {
            var error = Assert.Throws<OrleansConfigurationException>(
                () => OrleansInternals.Check(name => name == type ? changed : OrleansInternals.Find(name)));
            Assert.Matches(
                $@"^OrleansKv's streams do not work with Orleans 10\.\d.* {member} .*Upgrade.*$", error.Message);
        }
    }

    private interface IOlderExtension
    {
        Task GetSequenceToken(GuidId subscriptionId);
    }
}

public interface IFarewell : IGrainWithStringKey
{
    Task WakeAsync();
}

/// <summary>Sends an event when it is deactivated.</summary>
public sealed class Farewell : Grain, IFarewell
{
    public Task WakeAsync() => Task.CompletedTask;

    public override Task OnDeactivateAsync(DeactivationReason reason, CancellationToken cancellationToken) =>
        this.GetStreamProvider(Inbox.Provider).GetStream<string>(nameof(Listener), this.GetPrimaryKeyString())
            .OnNextAsync("goodbye");
}
