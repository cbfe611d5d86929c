using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Orleans.Streams;
using Orleans.Streams.Core;

namespace OrleansKv.Streaming;

/// <summary>The dead letters of all queues of a provider, as the application uses them.</summary>
internal sealed class StreamDeadLetters(string provider, IServiceProvider services) : IStreamDeadLetters
{
    private readonly StoredQueues _queues = services.GetRequiredKeyedService<StoredQueues>(provider);
    private readonly Serializer _serializer = services.GetRequiredService<Serializer>();

    /// <summary>The running silos and their classes, as this process knows them.</summary>
    public IClusterManifestProvider Cluster { get; init; } = services.GetRequiredService<IClusterManifestProvider>();

    private ImplicitRecipients Recipients => field ??= new(provider, Cluster, services);

    public IAsyncEnumerable<StreamDeadLetter> ListAsync(CancellationToken cancellationToken = default) =>
        _queues.Store.ListAsync(_queues.DeadLetters, cancellationToken).Select(entry =>
        {
            var letter = Decode(entry.Key, entry.Value!);
            return new StreamDeadLetter(
                entry.Key[_queues.DeadLetters.Length..], letter.Batch, letter.Subscriber, letter.At, letter.Error);
        });

    public async Task<bool> ResendAsync(
        string id, bool toAllSubscribers = false, CancellationToken cancellationToken = default)
    {
        if (await _queues.Store.GetAsync(KeyOf(id), cancellationToken) is not { } found) return false;
        var letter = Decode(KeyOf(id), found.Value);
        if (!toAllSubscribers && !await ConfirmRecipientAsync(letter, cancellationToken))
            throw new InvalidOperationException(
                $"The subscription of {letter.Subscriber} to the stream {letter.Batch.StreamId} no longer exists, or "
                + "no running silo has its class. Start such a silo, send the dead letter with "
                + $"{nameof(toAllSubscribers)}, or delete it.");
        var adapter = (StreamAdapter)services.GetRequiredKeyedService<IQueueAdapterFactory>(provider);
        Guid? recipient = toAllSubscribers ? null : letter.Subscription;
        await adapter.SendAsync(letter.Batch.Stored with { Recipient = recipient, Only = letter.Batch.Only });
        await DeleteAsync(id, cancellationToken);
        return true;
    }

    public Task<bool> DeleteAsync(string id, CancellationToken cancellationToken = default) =>
        _queues.Store.DeleteAsync(KeyOf(id), null, cancellationToken);

    private string KeyOf(string id)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return _queues.DeadLetters + id;
    }

    private StoredLetter Decode(string key, Value value)
    {
        try
        {
            return _serializer.Deserialize<StoredLetter>(value.Bytes.Span) ?? throw new InvalidDataException();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new OrleansException($"The key '{key}' is not a dead letter: delete it. {e.Message}");
        }
    }

    /// <summary>
    /// Stores the key of a subscriber class. The silo that reads the queue may not have heard of its return yet, and
    /// would drop the letter.
    /// </summary>
    /// <returns>False if no running silo has the class.</returns>
    private async Task<bool> StoreClassAsync(GrainType type, CancellationToken cancellation)
    {
        var silos = Cluster.Current.AllGrainManifests;
        if (silos.FirstOrDefault(silo => silo.Grains.ContainsKey(type)) is not { } host) return false;
        await _queues.Store.SetAsync(
            SubscriberClasses.KeyOf(type), SubscriberClasses.ValueOf(type, host.Grains[type]), null, cancellation);
        return true;
    }

    /// <returns>Whether the subscription of the letter exists, and the reader of its queue can find it.</returns>
    private async Task<bool> ConfirmRecipientAsync(StoredLetter letter, CancellationToken cancellation)
    {
        if (Consumer.IsImplicit(letter.Subscription))
            return await Recipients.FindAsync(letter.Batch.StreamId, letter.Subscription) is { } found
                && await StoreClassAsync(found.Consumer.Type, cancellation);
        var streams = (IStreamSubscriptionManagerRetriever)services.GetRequiredKeyedService<IStreamProvider>(provider);
        return streams.GetStreamSubscriptionManager() is { } manager
            && (await manager.GetSubscriptions(provider, letter.Batch.StreamId))
                .Any(each => each.SubscriptionId == letter.Subscription);
    }
}
