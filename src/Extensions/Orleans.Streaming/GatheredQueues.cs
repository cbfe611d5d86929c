using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// Sends a silo's appends through one grain per queue, so that entries from all silos share transactions instead of
/// contending for the queue's head key. The grain is only an optimization: if it fails or is slow, the silo stores the
/// entry itself, under the same id. A stopping silo does so too, since no silo may be left to host the grain, and
/// Orleans logs an error for every call that it cannot place.
/// </summary>
internal sealed class GatheredQueues(string name, StoredQueues queues, IGrainFactory grains) : IQueues
{
    /// <summary>
    /// The largest entry that is sent through the grain. A larger one gains nothing from sharing a transaction.
    /// </summary>
    private const int MaxBytes = 64 * 1024;

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// How long the grain is bypassed after a failure, so that a hung silo delays only a few entries.
    /// </summary>
    private static readonly TimeSpan Bypass = TimeSpan.FromSeconds(5);

    private readonly TimeProvider _time = RealTime.Clock;
    private long _failedAt;

    public Task<int> CountAsync(CancellationToken cancellation) => queues.CountAsync(cancellation);

    public async Task AppendAsync(int queue, byte[] entry, string id)
    {
        var isSent = entry.Length <= MaxBytes && !queues.Store.Stop.HasLastWrites
            && _time.GetElapsedTime(Volatile.Read(ref _failedAt)) >= Bypass;
        if (isSent && await TryGatherAsync(queue, entry, id).ConfigureAwait(false)) return;
        if (isSent) Volatile.Write(ref _failedAt, _time.GetTimestamp());
        try
        {
            await queues.AppendAsync(queue, entry, id).ConfigureAwait(false);
        }
        catch (OrleansException e) when (isSent)
        {
            throw new OrleansException($"{e.Message} An earlier attempt may have stored it.");
        }
    }

    private async Task<bool> TryGatherAsync(int queue, byte[] entry, string id)
    {
        try
        {
            var call = grains.GetGrain<IQueueGatherer>(queue, name).TryAppendAsync(entry, id, _time.GetUtcNow());
            call.Ignore();
            return await call.WaitAsync(Patience, _time).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return false;
        }
    }
}

[Alias("OrleansKv.QueueGatherer")]
internal interface IQueueGatherer : IGrainWithIntegerCompoundKey
{
    /// <returns>Whether the entry is known to be stored.</returns>
    [Alias("Append")]
    Task<bool> TryAppendAsync([Immutable] byte[] entry, string id, DateTimeOffset sentAt);
}

[Reentrant, GrainType("orleanskv.queuegatherer")]
internal sealed class QueueGatherer(IServiceProvider services) : Grain, IQueueGatherer, IStatelessGrain
{
    /// <summary>
    /// The age beyond which a call is rejected. Its sender has stored the entry itself by then, and the store may
    /// forget the id that prevents a duplicate.
    /// </summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);

    public async Task<bool> TryAppendAsync(byte[] entry, string id, DateTimeOffset sentAt)
    {
        var queue = (int)this.GetPrimaryKeyLong(out var provider);
        if (RealTime.Clock.GetUtcNow() - sentAt > MaxAge
            || services.GetKeyedService<StoredQueues>(provider) is not { } queues)
            return false;
        try
        {
            await queues.AppendAsync(queue, entry, id);
            return true;
        }
        catch (OrleansException)
        {
            return false;
        }
    }
}
