using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streaming.Diagnostics;
using Orleans.Streams;

namespace OrleansKv.Streaming;

/// <summary>
/// What Orleans calls of a provider: it has a writer for each queue, and a reader for those of its silo.
/// </summary>
internal sealed class StreamAdapter(string name, IQueues queues, IServiceProvider services)
    : IQueueAdapterFactory, IQueueAdapter, IQueueAdapterCache, IDisposable
{
    private readonly Serializer _serializer = services.GetRequiredService<Serializer>();
    private readonly ILogger _log = services.GetRequiredService<ILogger<StreamAdapter>>();
    private readonly ConcurrentDictionary<QueueId, QueueReader> _readers = new();
    private HashRingBasedStreamQueueMapper? _mapper;
    private QueueWriter[] _writers = [];
    private SubscriptionEvents? _subscriptions;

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
        if (services.GetService<ILocalSiloDetails>() is { } silo)
            _subscriptions = new(name, silo.SiloAddress, OnSubscription);
        return this;
    }

    public IQueueAdapterCache GetQueueAdapterCache() => this;

    public IStreamQueueMapper GetStreamQueueMapper() =>
        _mapper ?? throw new InvalidOperationException($"The stream provider '{name}' has not started.");

    public Task<IStreamFailureHandler> GetDeliveryFailureHandler(QueueId queueId) => Task.FromResult(
        services.GetKeyedService<IStreamFailureHandler>(name) ?? new NoOpStreamDeliveryFailureHandler());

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
        return WriterOf(streamId).AppendAsync(new(streamId, all.Length, _serializer.SerializeToArray(all), context));
    }

    public IQueueCache CreateQueueCache(QueueId queueId) => ReaderOf(queueId).Cache;

    public IQueueAdapterReceiver CreateReceiver(QueueId queueId) => ReaderOf(queueId);

    public void Dispose()
    {
        _subscriptions?.Dispose();
        foreach (var reader in _readers.Values) reader.Dispose();
    }

    private QueueId QueueOf(StreamId stream) => GetStreamQueueMapper().GetQueueForStream(stream);

    private QueueWriter WriterOf(StreamId stream) => _writers[QueueOf(stream).GetNumericId()];

    /// <summary>
    /// An agent asks for cache and receiver whenever it starts, and only after its last run has ended.
    /// </summary>
    private QueueReader ReaderOf(QueueId queue) => _readers.TryGetValue(queue, out var reader) && !reader.HasEnded
        ? reader
        : _readers[queue] = new(
            services.GetRequiredKeyedService<StoredQueues>(name), (int)queue.GetNumericId(),
            services.GetOptionsByName<StreamPullingAgentOptions>(name), _serializer, _log);

    /// <summary>All but the first kind are reported in a turn of the agent that owns the cache.</summary>
    private void OnSubscription(StreamingEvents.StreamingEvent happened)
    {
        switch (happened)
        {
            case StreamingEvents.SubscriptionRegistered e:
                AnnounceAsync(e.StreamId).Ignore();
                break;
            case StreamingEvents.SubscriptionAdded e:
                CacheOf(e.StreamId)?.BeginHandshake(e.SubscriptionId);
                break;
            case StreamingEvents.SubscriptionAttached e:
                CacheOf(e.StreamId)?.EndHandshake(e.SubscriptionId);
                break;
            case StreamingEvents.SubscriptionRemoved e:
                CacheOf(e.StreamId)?.EndHandshake(e.SubscriptionId);
                break;
        }

        QueueCache? CacheOf(StreamId stream) => _readers.GetValueOrDefault(QueueOf(stream))?.Cache;
    }

    /// <summary>
    /// An agent learns of a stream's subscribers only when it reads an event of that stream. A subscriber that asks for
    /// earlier events must not have to wait for a later one.
    /// </summary>
    private async Task AnnounceAsync(StreamId stream)
    {
        try
        {
            await WriterOf(stream).AppendAsync(StoredEvents.None(stream)).ConfigureAwait(false);
        }
        catch (OrleansException e)
        {
            _log.SubscriptionNotAnnounced(stream, e.Message);
        }
    }
}
