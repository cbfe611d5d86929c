using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streaming.Diagnostics;
using Orleans.Streams;
using OrleansKv.Providers;
using OrleansKv.Providers.Notices;

namespace OrleansKv.Streaming;

/// <summary>
/// The queue adapter that Orleans calls. It has a writer for every queue, and a reader for each queue assigned to this
/// silo.
/// </summary>
internal sealed class StreamAdapter(string name, IQueues queues, IServiceProvider services)
    : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IDisposable
{
    private readonly Serializer _serializer = services.GetRequiredService<Serializer>();
    private readonly ILogger _log = services.GetRequiredService<ILogger<StreamAdapter>>();
    private readonly ConcurrentDictionary<QueueId, QueueReader> _readers = new();
    private HashRingBasedStreamQueueMapper? _mapper;
    private QueueWriter[] _writers = [];
    private AgentEvents? _events;
    private SubscriberClasses? _classes;
    private object? _pubSub;

    public string Name => name;

    public bool IsRewindable => true;

    public StreamProviderDirection Direction => StreamProviderDirection.ReadWrite;

    public Task<IQueueAdapter> CreateAdapter() => CreateAdapter(CancellationToken.None);

    public async Task<IQueueAdapter> CreateAdapter(CancellationToken cancellationToken)
    {
        if (_mapper is not null) return this;
        var count = await queues.CountAsync(cancellationToken).ConfigureAwait(false);
        _writers = [.. Enumerable.Range(0, count).Select(queue => new QueueWriter(queues, queue, _serializer))];
        _mapper = new(new() { TotalQueueCount = count }, name);
        if (services.GetService<ILocalSiloDetails>() is not { } silo) return this;
        _events = new(name, silo.SiloAddress, OnEvent);
        var stored = services.GetRequiredKeyedService<StoredQueues>(name);
        _classes = new(stored.Store, services, _log);
        _pubSub = OrleansInternals.NewPubSub(
            _classes, services.GetOptionsByName<StreamPubSubOptions>(name).PubSubType, services);
        var unread = new UnreadQueues(
            name, [.. Enumerable.Range(0, count).Select(queue => new QueueStore(stored, queue, _serializer, _log))],
            services.GetRequiredService<SiloWarnings>());
        stored.Store.Stop.RepeatUntilStop(UnreadQueues.Pause, unread.LookAsync);
        services.GetRequiredService<StreamMetrics>().Add(name, _readers, unread);
        return this;
    }

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    public IStreamQueueMapper GetStreamQueueMapper() =>
        _mapper ?? throw new InvalidOperationException($"The stream provider '{name}' has not started.");

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => Task.FromResult(
        services.GetKeyedService<IStreamFailureHandler>(name) is { } handler
            ? new InterruptibleHandler(handler, () => _readers[queueId].Stopping)
            : (IStreamFailureHandler)new NoOpStreamDeliveryFailureHandler());

    public Task QueueMessageBatchAsync<T>(
        StreamId streamId, IEnumerable<T> events, StreamSequenceToken? token,
        Dictionary<string, object>? requestContext)
    {
        ArgumentNullException.ThrowIfNull(events);
        if (token is not null)
            throw new ArgumentException("The store numbers the events: send them without a token.", nameof(token));
        object?[] all = [.. events.Select(e => (object?)e)];
        if (all.Length == 0) return Task.CompletedTask;
        var context = requestContext is { Count: > 0 } ? _serializer.SerializeToArray(requestContext) : null;
        return SendAsync(new(streamId, all.Length, _serializer.SerializeToArray(all), context));
    }

    public Task SendAsync(StoredEvents events) => WriterOf(events.Stream)
        .AppendAsync(events with { SentAt = RealTime.Clock.GetUtcNow().ToUnixTimeMilliseconds() });

    public IQueueCache CreateQueueCache(QueueId queueId) => ReaderOf(queueId).Cache;

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => ReaderOf(queueId);

    public void Dispose()
    {
        _events?.Dispose();
        foreach (var reader in _readers.Values) reader.Dispose();
    }

    private QueueId QueueOf(StreamId stream) => GetStreamQueueMapper().GetQueueForStream(stream);

    private QueueWriter WriterOf(StreamId stream) => _writers[QueueOf(stream).GetNumericId()];

    /// <summary>
    /// Returns the queue's reader, or a new one if the last has ended. An agent asks for its cache and receiver at
    /// every start, always after its previous run has ended.
    /// </summary>
    private QueueReader ReaderOf(QueueId queue)
    {
        if (_readers.TryGetValue(queue, out var reader) && !reader.HasEnded) return reader;
        reader = new(
            services.GetRequiredKeyedService<StoredQueues>(name), (int)queue.GetNumericId(), new(name, services),
            _classes!, _serializer, _log)
        {
            Recipients = new(name, _classes!, services),
        };
        var agent = services.GetRequiredService<IGrainContextAccessor>().GrainContext;
        OrleansInternals.SetPubSub(agent, _pubSub!);
        services.GetRequiredService<AgentCalls>().Add(agent, reader);
        return _readers[queue] = reader;
    }

    /// <summary>
    /// Handles Orleans' streaming diagnostics. All events but SubscriptionRegistered arrive on the scheduler of the
    /// queue's agent, so they may use its cache.
    /// </summary>
    private void OnEvent(StreamingEvents.StreamingEvent happened)
    {
        switch (happened)
        {
            case StreamingEvents.SubscriptionRegistered e:
                AnnounceAsync(e.StreamId).Ignore();
                break;
            case StreamingEvents.PullingAgentStreamRegistered e:
                _readers[e.QueueId].Cache.Subscriptions.NoteLookup(e.StreamId, e.SubscriberCount);
                break;
            case StreamingEvents.SubscriptionAttached e:
                var (reader, grains) = (_readers[QueueOf(e.StreamId)], services.GetRequiredService<IGrainFactory>());
                if (reader.Cache.Subscriptions.Attach(e.StreamId, e.SubscriptionId) is { } cursor)
                    cursor.Delivery = new(reader, cursor, new(grains, _classes!, e.ConsumerGrainId, e.SubscriptionId));
                break;
            case StreamingEvents.SubscriptionRemoved e:
                _readers[QueueOf(e.StreamId)].Cache.Subscriptions.Unsubscribe(e.StreamId, e.SubscriptionId);
                break;
            case StreamingEvents.PullingAgentStopped e:
                _readers[e.QueueId].Stop();
                break;
        }
    }

    /// <summary>
    /// Appends an empty batch for a new subscription. An agent looks up a stream's subscribers only when it reads from
    /// that stream, so a subscriber that wants earlier events would otherwise wait for the next one.
    /// </summary>
    private async Task AnnounceAsync(StreamId stream)
    {
        try
        {
            await SendAsync(StoredEvents.None(stream)).ConfigureAwait(false);
        }
        catch (OrleansException e)
        {
            _log.SubscriptionNotAnnounced(stream, e.Message);
        }
    }
}
