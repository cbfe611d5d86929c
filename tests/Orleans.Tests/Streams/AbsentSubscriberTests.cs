using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Metadata;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Streaming;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>An implicit subscriber whose class no running silo has.</summary>
/// <remarks>docs/streams.md, Absent subscribers.</remarks>
[Tier(2)]
public sealed class AbsentSubscriberTests(StoreCluster cluster) : StreamTest(cluster)
{
    private const string ClassKey = "subscribers/listener";

    [Theory]
    [InlineData(StreamPubSubType.ExplicitGrainBasedAndImplicit), InlineData(StreamPubSubType.ImplicitOnly)]
    public async Task Events_from_before_during_and_after_its_absence_are_delivered(StreamPubSubType type)
    {
        Action<ISiloBuilder> common = silo => silo.Services
            .Configure<StreamPubSubOptions>(Inbox.Provider, o => o.PubSubType = type)
            .Configure<OrleansKvStreamOptions>(Inbox.Provider, o => o.QueueCount = 8);
        var (waiting, unused) = (Many(() => FailingAt("2")), Many(() => new Inbox()));
        await RestartAsync(common);
        await SendAsync(waiting, "1", "2");
        await Task.WhenAll(waiting.Select(inbox => inbox.UntilAsync("1")));

        await RestartAsync(common + WithoutListener);
        await SendAsync(unused, "1", "2");
        await Poll.UntilAsync("all their deliveries have failed", async () =>
            (await KeysAsync($"streams/{Inbox.Provider}/checkpoints/"))
            .SelectMany(stored => QueueCheckpoint.Parse(stored.Value!).Lagging ?? [])
            .Count(lag => lag.Failure?.Error?.Contains("No running silo") is true) == waiting.Length + unused.Length);
        Assert.Null((await Store().GetAsync(ClassKey, default))!.ExpiresAt);

        // Some queues move to the silo that returns, and the others stay.
        foreach (var inbox in waiting) inbox.Handle = _ => Task.CompletedTask;
        await StartSiloAsync(common + (silo => silo.AddOrleansKvStreams(Inbox.Provider)));
        Inbox[] all = [.. waiting, .. unused];
        await SendAsync(all, "3");
        await Task.WhenAll(all.Select(inbox => inbox.UntilAsync("3")));
        Assert.All(all, inbox => Assert.Equal(Inbox.Numbers(1, 3), inbox.Events.Distinct()));
        await Poll.UntilAsync(
            "the class is kept", async () => await Store().GetAsync(ClassKey, default) is { ExpiresAt: null });

        static Inbox[] Many(Func<Inbox> create) => [.. Enumerable.Range(0, 8).Select(_ => create())];
    }

    [Fact]
    public async Task Its_events_become_dead_letters_until_its_key_is_deleted()
    {
        var inbox = new Inbox();
        await RestartAsync();
        await SendAsync([inbox], "1");
        await inbox.UntilAsync("1");

        // Neither of these records may fail the lookups of other subscribers.
        var gone = new Dictionary<string, string> { ["binding.1.type"] = "stream", ["binding.1.pattern"] = "gone" };
        var unknown = Value.FromJson(new { type = "listener-unknown", bindings = gone });
        await Store().SetAsync($"{ClassKey}-unknown", unknown, null, default);
        await Store().SetAsync($"{ClassKey}-damaged", Value.FromText("?"), null, default);
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(100);
        await RestartAsync(WithoutListener);
        await SendAsync([inbox], "2");
        await UntilAllAreReadAsync(lagging: 0);
        var letters = Running.Services.GetRequiredKeyedService<IStreamDeadLetters>(Inbox.Provider);
        var letter = Assert.Single(await letters.ListAsync().ToListAsync());
        Assert.Equal(["2"], letter.GetEvents<string>());
        Assert.Contains(ClassKey, letter.Error);
        Assert.Contains($"-{letter.Subscriber.Type.GetUniformHashCode():x8}", letter.Id); // the limits rely on it

        await Store().DeleteAsync(ClassKey, null, default);
        await UntilLoggedAsync("class listener is taken as removed");
        await SendAsync([inbox, new()], "3");
        await UntilAllAreReadAsync(lagging: 0);
        Assert.Single(await letters.ListAsync().ToListAsync());
    }

    [Fact]
    public async Task A_letter_is_not_resent_to_a_class_that_no_longer_subscribes()
    {
        await StoreLettersAsync([FailingAt("1")]);
        await RestartAsync(silo => silo.Services.AddSingleton<IGrainPropertiesProvider, NoBindings>());
        var letters = Running.Services.GetRequiredKeyedService<IStreamDeadLetters>(Inbox.Provider);
        var letter = await letters.ListAsync().SingleAsync();
        await Assert.ThrowsAsync<InvalidOperationException>(() => letters.ResendAsync(letter.Id));
        Assert.Single(await letters.ListAsync().ToListAsync());
    }

    [Fact]
    public async Task A_resent_letter_reaches_a_removed_class_that_has_returned_to_a_stream_in_use()
    {
        Inbox[] inboxes = [.. Enumerable.Range(0, 16).Select(_ => FailingAt("1"))];
        await StoreLettersAsync(
            inboxes, silo => silo.Services.Configure<OrleansKvStreamOptions>(Inbox.Provider, o => o.QueueCount = 8));
        await RestartAsRemovedAsync();
        await SendAsync(inboxes, "dropped");
        await UntilAllQueuesAreDeliveredAsync();

        // The queues that do not move to this silo have looked up their subscribers without it.
        foreach (var inbox in inboxes) inbox.Handle = _ => Task.CompletedTask;
        await StartSiloAsync(silo => silo.AddOrleansKvStreams(Inbox.Provider));
        var classes = new SubscriberClasses(Store(), Running.Services, Log);
        await Poll.UntilAsync("the class is back", () => classes.IsPresent(GrainType.Create("listener")));
        var letters = Running.Services.GetRequiredKeyedService<IStreamDeadLetters>(Inbox.Provider);
        await foreach (var letter in letters.ListAsync()) Assert.True(await letters.ResendAsync(letter.Id));
        await UntilAllQueuesAreDeliveredAsync();
        Assert.All(inboxes, inbox => Assert.Equal(["1"], inbox.Events.Distinct()));
    }

    [Theory, InlineData("idle"), InlineData("in use"), InlineData("with a cursor")]
    public async Task A_resent_letter_waits_at_a_silo_that_takes_its_class_as_removed(string stream)
    {
        var inbox = FailingAt("1");
        await StoreLettersAsync([inbox]);
        var withClass = Running.Services.GetRequiredService<IClusterManifestProvider>().Current;
        await (stream == "with a cursor" ? RestartAsync(WithoutListener) : RestartAsRemovedAsync());
        await SendAsync([stream == "idle" ? new() : inbox], "dropped");
        if (stream == "with a cursor") await UntilAllAreReadAsync(lagging: 1);
        await Store().DeleteAsync(ClassKey, null, default);
        await UntilAllQueuesAreDeliveredAsync();

        var letters = new StreamDeadLetters(Inbox.Provider, Running.Services) { Cluster = new Manifest(withClass) };
        Assert.True(await letters.ResendAsync((await letters.ListAsync().SingleAsync()).Id));
        await UntilAllAreReadAsync(lagging: 1);
        inbox.Handle = _ => Task.CompletedTask;
        await RestartAsync();
        await inbox.UntilAsync("1");
    }

    [Fact]
    public async Task A_resent_letter_whose_class_was_removed_since_is_dropped_with_a_warning()
    {
        var inbox = FailingAt("1");
        await StoreLettersAsync([inbox]);
        await RestartAsRemovedAsync();
        await SendAsync([inbox], "dropped");
        await UntilAllQueuesAreDeliveredAsync();

        var services = Running.Services;
        var queues = services.GetRequiredKeyedService<StoredQueues>(Inbox.Provider);
        var stored = Assert.Single(await KeysAsync(queues.DeadLetters));
        var letter = services.GetRequiredService<Serializer>().Deserialize<StoredLetter>(stored.Value!.Bytes.Span)!;
        var adapter = (StreamAdapter)services.GetRequiredKeyedService<IQueueAdapterFactory>(Inbox.Provider);
        await adapter.SendAsync(letter.Batch.Stored with { Recipient = letter.Subscription });
        await UntilLoggedAsync("was behind and no longer exists");
        await UntilAllQueuesAreDeliveredAsync();
    }

    /// <summary>A restore into running silos writes the key of the class before the head of the queue.</summary>
    [Fact]
    public async Task A_key_that_is_restored_into_a_running_silo_keeps_the_restored_events()
    {
        await RestartAsync();
        await new SubscriberClasses(Store(), Running.Services, Log).RefreshAsync(default);
        var saved = await Store().GetAsync(ClassKey, default);
        await RestartAsRemovedAsync();
        await Poll.UntilAsync("the reader has loaded the classes, and looks for the head", () => Cluster.Requests
            .Select(request => $"{request}").SkipWhile(request => !request.Contains("subscribers"))
            .Any(request => request.Contains("sequences") && !request.Contains("watch")));

        await Store().SetAsync(ClassKey, saved!.Value, null, default);
        await SendAsync([new()], "1");
        await UntilAllAreReadAsync(lagging: 1);
    }

    private static void WithoutListener(ISiloBuilder silo) =>
        silo.Services.PostConfigure<GrainTypeOptions>(o => o.Classes.Remove(typeof(Listener)));

    private async Task SendAsync(Inbox[] inboxes, params string[] events)
    {
        foreach (var item in events)
            await Task.WhenAll(inboxes.Select(inbox => inbox.Implicit(Grains).OnNextAsync(item)));
    }

    private async Task StoreLettersAsync(Inbox[] failing, Action<ISiloBuilder>? configure = null)
    {
        Agent = o => o.MaxEventDeliveryTime = TimeSpan.FromMilliseconds(100);
        await RestartAsync(configure);
        await SendAsync(failing, "1");
        await UntilAllQueuesAreDeliveredAsync();
        Agent = _ => { };
    }

    private async Task RestartAsRemovedAsync()
    {
        await Running.StopAsync().Soon();
        await Store().DeleteAsync(ClassKey, null, default);
        Cluster.Requests.Clear();
        await RestartAsync(WithoutListener);
    }

    private Task<TimeSpan> UntilAllQueuesAreDeliveredAsync() => Poll.UntilAsync("no event waits", async () =>
        (await KeysAsync($"streams/{Inbox.Provider}/checkpoints/")).Sum(
            stored => QueueCheckpoint.Parse(stored.Value!).Next - 1)
        == (await KeysAsync($"streams/{Inbox.Provider}/events/")).Count);

    /// <summary>The view of a silo that is the first to know of a class's return.</summary>
    private sealed record Manifest(ClusterManifest Current) : IClusterManifestProvider
    {
        public IAsyncEnumerable<ClusterManifest> Updates => AsyncEnumerable.Empty<ClusterManifest>();

        public GrainManifest LocalGrainManifest => Current.AllGrainManifests[0];
    }

    /// <summary>Takes the implicit subscriptions from all classes.</summary>
    private sealed class NoBindings : IGrainPropertiesProvider
    {
        public void Populate(Type grainClass, GrainType grainType, Dictionary<string, string> properties)
        {
            foreach (var name in properties.Keys.Where(name => name.StartsWith("binding.", StringComparison.Ordinal)))
                properties.Remove(name);
        }
    }
}
