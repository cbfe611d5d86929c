using System.Diagnostics.Metrics;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <remarks>docs/streams.md, Dead letters and Monitoring.</remarks>
[Tier(2)]
public sealed class DeadLetterTests(StoreCluster cluster) : StreamTest(cluster)
{
    private static Serializer Serializer => Serializers.GetRequiredService<Serializer>();

    private IStreamDeadLetters Letters => Running.Services.GetRequiredKeyedService<IStreamDeadLetters>(Inbox.Provider);

    [Fact]
    public async Task An_event_is_given_up_an_hour_after_its_first_failure_and_can_be_sent_to_its_subscriber_again()
    {
        await RestartAsync();
        var failing = FailingAt("2");
        var healthy = new Inbox { Stream = failing.Key };
        await Task.WhenAll(SubscribeAsync(failing), SubscribeAsync(healthy));
        foreach (var number in Inbox.Numbers(1, 3)) await failing.Explicit(Grains).OnNextAsync(number);
        await Task.WhenAll(healthy.UntilAsync("3"), UntilLoggedAsync("That event is retried"));
        await Running.StopAsync().Soon();
        var checkpoint = await CheckpointAsync();
        var lag = Assert.Single(checkpoint.Lagging!);
        var older = lag.Failure! with { Since = lag.Failure.Since - 3_600_000 };
        await StoreAsync(checkpoint with { Lagging = [lag with { Failure = older }] });
        await RestartAsync();
        await failing.UntilAsync("3");

        var letter = await Letters.ListAsync().SingleAsync();
        Assert.Equal(
            ($"Subscriber/{failing.Key}", $"subscriber/{failing.Key}", "IOException: Out of paper.", "2"),
            ($"{letter.Stream}", $"{letter.Subscriber}", letter.Error, letter.GetEvents<string>().Single()));
        Assert.IsType<StreamEventDeliveryFailureException>(Assert.Single(failing.Errors));
        failing.Handle = _ => Task.CompletedTask;
        Assert.True(await Letters.ResendAsync(letter.Id));
        Assert.False(await Letters.ResendAsync(letter.Id) || await Letters.DeleteAsync(letter.Id));
        await failing.Explicit(Grains).OnNextAsync("4");
        await Task.WhenAll(failing.UntilAsync("4"), healthy.UntilAsync("4"));
        Assert.Equal(["1", "3", "2", "4"], failing.Events);
        Assert.Equal(Inbox.Numbers(1, 4), healthy.Events);
    }

    /// <summary>With the full time for each event, the test would wait for minutes.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_subscriber_that_always_fails_does_not_hold_back_its_queue(bool hangs)
    {
        const int Events = 150;
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromSeconds(1);
        await RestartAsync();
        var never = new TaskCompletionSource().Task;
        var inbox = new Inbox { Handle = _ => never.WaitAsync(TimeSpan.FromSeconds(hangs ? 1.1 : 0)) };
        await Task.WhenAll(Inbox.Numbers(1, Events).Select(number => inbox.Implicit(Grains).OnNextAsync(number)));
        await Poll.UntilAsync("all are given up", () => Gauge("dead_letters") == Events && Gauge("backlog") == 0);

        inbox.Handle = _ => Task.CompletedTask;
        await inbox.Implicit(Grains).OnNextAsync("recovered");
        await inbox.UntilAsync("recovered");
        Assert.Equal(["recovered"], inbox.Events);
    }

    [Fact]
    public async Task The_largest_event_becomes_a_letter_and_is_counted_until_it_is_sent_again()
    {
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(300);
        await RestartAsync();
        var large = new string('x', 999_800);
        var inbox = FailingAt(large);
        await inbox.Implicit(Grains).OnNextAsync(large);
        await Poll.UntilAsync("it is counted", () => Gauge("dead_letters") == 1);
        inbox.Handle = _ => Task.CompletedTask;
        await foreach (var letter in Letters.ListAsync()) await Letters.ResendAsync(letter.Id);
        await Poll.UntilAsync("it arrives", () => inbox.Events.Contains(large) && Gauge("dead_letters") == 0);
    }

    [Fact]
    public async Task The_metrics_show_a_stuck_subscriber_until_it_recovers()
    {
        await RestartAsync();
        var inbox = FailingAt("2");
        foreach (var number in Inbox.Numbers(1, 4)) await inbox.Implicit(Grains).OnNextAsync(number);
        await Poll.UntilAsync("it shows", () => Gauges() is (3, > 1, 1), state: () => $"{Gauges()}");
        inbox.Handle = _ => Task.CompletedTask;
        await Poll.UntilAsync("it is over", () => Gauges() is (0, 0, 0), state: () => $"{Gauges()}");

        (double?, double?, double?) Gauges() => (Gauge("backlog"), Gauge("undelivered.age"), Gauge("failing"));
    }

    [Theory, InlineData(2, 1_000_000), InlineData(100, 2500)]
    public async Task The_oldest_letters_beyond_a_bound_are_deleted_with_an_error(int count, int bytes)
    {
        var letters = new QueueLetters(new(Inbox.Provider, Store(), new()), 0, Serializer, Log, count, bytes);
        var events = new StoredEvents(StreamId.Create("any", 1), 1, new byte[1000], null);
        var batches = Enumerable.Range(8, 4).Select(n => new EventBatch(Serializer) { Stored = events, Sequence = n })
            .ToArray();
        foreach (var batch in batches)
            await letters.AddAsync(batch, new(null!, null!, Grain(), Guid.Empty), "", default);
        await letters.TrimAsync(default);
        Assert.Equal((2, 2), (letters.Count, (await KeysAsync()).Count));
        Assert.True(await letters.HasAllAsync(batches[2..], Guid.Empty, default));
        Assert.StartsWith("Error: Deleted the 2 oldest dead letters", Log.Lines.Last());
    }

    [Theory, InlineData(3, 1_000_000), InlineData(100, 3800)]
    public async Task The_letters_of_one_class_do_not_displace_those_of_other_subscribers(int count, int bytes)
    {
        var letters = new QueueLetters(new(Inbox.Provider, Store(), new()), 0, Serializer, Log, count, bytes);
        var events = new StoredEvents(StreamId.Create("any", 1), 1, new byte[1000], null);
        Guid[] subscriptions = [Guid.Empty, Implicit(1, 1), Implicit(2, 1), Implicit(2, 2), Implicit(2, 3)];
        foreach (var (n, id) in subscriptions.Index())
            await letters.AddAsync(
                new(Serializer) { Stored = events, Sequence = n }, new(null!, null!, Grain(), id), "", default);
        await letters.TrimAsync(default);
        var kept = (await KeysAsync()).Select(entry => Guid.Parse(entry.Key.Split('-')[^2]));
        Assert.Equal([Guid.Empty, Implicit(1, 1), Implicit(2, 3)], kept);

        static Guid Implicit(int type, short stream) => new(type, stream, 0, [0, 0, 0, 0, 0, 0, 0, 0x80]);
    }

    [Fact]
    public void A_renamed_class_is_reported_by_its_name_and_an_alias_makes_it_readable()
    {
        var serializer = Build(host => host.UseOrleans(silo => silo.UseLocalhostClustering()
            .AddOrleansKvStreams(Inbox.Provider))).Services.GetRequiredService<Serializer>();
        var (old, now) = (new Placed(7), new Renamed(7));
        Assert.Contains("add [Alias(\"OrleansKv.Providers.Tests.Streams.Bought\")]", ErrorOf(old));
        foreach (var (sent, read) in new (object, object)[]
        {
            (old, now), (new Booked(old), new Booked(now)), (new[] { old }, new[] { now }),
            (new List<Placed> { old }, new List<Renamed> { now }),
        })
        {
            Assert.Matches("Streams.Bought.*Alias", ErrorOf(sent));
            Assert.Equal(read, ReadAs(sent, "Former"));
        }

        string ErrorOf(object sent) => Assert.Throws<OrleansException>(() => ReadAs(sent, "Bought")).Message;

        object ReadAs(object sent, string name)
        {
            var bytes = Encoding.Latin1.GetString(serializer.SerializeToArray<object[]>(["first", sent]));
            return Payloads.Read<object[]>(serializer, Encoding.Latin1.GetBytes(bytes.Replace("Placed", name)))[1];
        }
    }

    private double? Gauge(string name)
    {
        var (meters, value) = (Running.Services.GetRequiredService<IMeterFactory>(), (double?)null);
        using var listener = new MeterListener();
        listener.InstrumentPublished = (gauge, _) =>
        {
            if (gauge.Meter.Scope == meters && gauge.Name == $"orleanskv.stream.{name}")
                listener.EnableMeasurementEvents(gauge);
        };
        listener.SetMeasurementEventCallback<double>((_, measured, _, _) => value = measured);
        listener.Start();
        listener.RecordObservableInstruments();
        return value;
    }
}

[GenerateSerializer]
public sealed record Booked(object Item);

[GenerateSerializer]
public sealed record Placed(object Item);

[GenerateSerializer, Alias("OrleansKv.Providers.Tests.Streams.Former")]
public sealed record Renamed(object Item);
