using System.Collections.Concurrent;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace OrleansKv.Providers.Tests.Streams;

/// <summary>
/// What a subscriber has received. Silos of a test are in its process, so grains find it by their key.
/// </summary>
public sealed class Inbox : IAsyncObserver<string>
{
    public const string Provider = "events";

    private static readonly ConcurrentDictionary<string, Inbox> ByKey = new();

    private readonly ConcurrentQueue<(string Event, StreamSequenceToken Token, object? Context)> _received = new();

    public Inbox() => ByKey[Key] = this;

    public string Key { get; } = Guid.NewGuid().ToString("N");

    /// <summary>The key of its explicit stream, which several subscribers may share.</summary>
    public string Stream { get => field ?? Key; init; }

    public Func<Task> Activate { get; init; } = () => Task.CompletedTask;

    /// <summary>Whether its explicit subscriber resumes when it is activated.</summary>
    public bool Resumes { get; init; } = true;

    /// <summary>Runs before an event counts as received: it may wait, or throw.</summary>
    public Func<string, Task> Handle { get; set; } = _ => Task.CompletedTask;

    /// <summary>Where the grain resumes, as if it had saved that in its state.</summary>
    public StreamSequenceToken? Saved { get; set; }

    public ConcurrentQueue<Exception> Errors { get; } = new();

    public string[] Events => [.. _received.Select(received => received.Event)];

    public object? LastContext => _received.Last().Context;

    public static Inbox Of(string key) => ByKey[key];

    public static string[] Numbers(int first, int last) =>
        [.. Enumerable.Range(first, last - first + 1).Select(number => $"{number}")];

    /// <summary>The stream to which a <see cref="Listener"/> subscribes implicitly.</summary>
    public IAsyncStream<string> Implicit(IClusterClient client) =>
        client.GetStreamProvider(Provider).GetStream<string>(nameof(Listener), Key);

    public IAsyncStream<string> Explicit(IClusterClient client) =>
        client.GetStreamProvider(Provider).GetStream<string>(nameof(Subscriber), Stream);

    public StreamSequenceToken TokenOf(string item) => _received.First(received => received.Event == item).Token;

    public Task UntilAsync(string item) =>
        Poll.UntilAsync($"{item} arrives", () => Events.Contains(item), state: () => string.Join(' ', Events));

    public async Task OnNextAsync(string item, StreamSequenceToken? token = null)
    {
        await Handle(item);
        _received.Enqueue((item, token!, RequestContext.Get("trace")));
    }

    public Task OnErrorAsync(Exception ex)
    {
        Errors.Enqueue(ex);
        return Task.CompletedTask;
    }
}

public interface IListener : IGrainWithStringKey;

[ImplicitStreamSubscription(nameof(Listener))]
public sealed class Listener : Grain, IListener, IStreamSubscriptionObserver
{
    private Inbox Inbox => Inbox.Of(this.GetPrimaryKeyString());

    public override Task OnActivateAsync(CancellationToken cancellationToken) => Inbox.Activate();

    public Task OnSubscribed(IStreamSubscriptionHandleFactory handleFactory) =>
        handleFactory.Create<string>().ResumeAsync(Inbox, Inbox.Saved);
}

public interface ISubscriber : IGrainWithStringKey
{
    Task SubscribeAsync(bool replays = false);
}

public sealed class Subscriber : Grain, ISubscriber
{
    private Inbox Inbox => Inbox.Of(this.GetPrimaryKeyString());

    private IAsyncStream<string> Stream =>
        this.GetStreamProvider(Inbox.Provider).GetStream<string>(nameof(Subscriber), Inbox.Stream);

    public Task SubscribeAsync(bool replays) => replays
        ? Stream.SubscribeAsync(Inbox, StreamSubscriptionStartPosition.EarliestAvailable)
        : Stream.SubscribeAsync(Inbox);

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        if (!Inbox.Resumes) return;
        foreach (var handle in await Stream.GetAllSubscriptionHandles()) await handle.ResumeAsync(Inbox);
    }
}
