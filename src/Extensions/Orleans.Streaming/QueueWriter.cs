using Orleans.Serialization;

namespace OrleansKv.Streaming;

/// <summary>
/// Appends the events of this process to one queue, one entry at a time. That keeps the order of a producer that does
/// not wait for each event, and the events that arrive during a write share the next one.
/// </summary>
internal sealed class QueueWriter(IQueues queues, int queue, Serializer serializer)
{
    /// <summary>The most bytes of events in one call, chosen so that an entry and its keys stay within 1 MiB.</summary>
    public const int MaxBatchBytes = 1_000_000;

    /// <summary>
    /// The size limit for combining event batches into one queue entry. A larger entry would only delay its first
    /// batch.
    /// </summary>
    private const int EntryBytes = 256 * 1024;

    /// <summary>The most bytes waiting to be written. It bounds memory if producers do not await their calls.</summary>
    private const long MaxWaitingBytes = 64 * 1024 * 1024;

    private readonly Lanes<int, Waiter> _lane = new((entry, next) =>
        entry.Count < EventBatch.PerEntry && next.End - entry[0].End + entry[0].Events.Bytes <= EntryBytes);

    private readonly Lock _gate = new();

    /// <summary>The total size in bytes of all events ever queued in this writer. Guarded by the lock.</summary>
    private long _added;

    /// <summary>The total bytes of the events that have left the waiting list, to be written or failed.</summary>
    private long _taken;

    public Task AppendAsync(StoredEvents events)
    {
        if (events.Bytes > MaxBatchBytes)
            throw new OrleansException(
                $"The events for the stream {events.Stream} take {events.Bytes:N0} bytes, and one call may send at "
                + $"most {MaxBatchBytes:N0}: send smaller batches, or store the data elsewhere and send its key.");
        Waiter waiter;
        lock (_gate)
        {
            if (_added - Volatile.Read(ref _taken) is var waiting && waiting + events.Bytes > MaxWaitingBytes)
                throw new OrleansException(
                    $"The event for the stream {events.Stream} was not stored: {waiting:N0} bytes of events are "
                    + "waiting for the store. Await OnNextAsync before you send more.");
            waiter = new(events, _added += events.Bytes);
            if (!_lane.Add(queue, waiter)) return waiter.Task;
        }
        // The request context of this producer must not travel with the events of others.
        using (ExecutionContext.SuppressFlow()) Task.Run(() => _lane.RunAsync(queue, WriteAsync)).Ignore();
        return waiter.Task;
    }

    private async Task WriteAsync(List<Waiter> entry)
    {
        Volatile.Write(ref _taken, entry[^1].End);
        try
        {
            var bytes = serializer.SerializeToArray(entry.Select(waiter => waiter.Events).ToArray());
            await queues.AppendAsync(queue, bytes, Providers.ProviderStore.NewId()).ConfigureAwait(false);
            foreach (var waiter in entry) waiter.SetResult();
            // Let the producers just released send their next events, so that those make it into the next entry.
            await Task.Yield();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            FailWaiting(e);
            foreach (var waiter in entry) waiter.SetException(new OrleansException(e.Message));
        }
    }

    /// <summary>
    /// Fails the waiting events, which would otherwise overtake the failed ones that their producers are about to send
    /// again.
    /// </summary>
    private void FailWaiting(Exception failure)
    {
        foreach (var waiter in _lane.TakeWaiting(queue))
        {
            Volatile.Write(ref _taken, waiter.End);
            waiter.SetException(new OrleansException(
                $"The event was not stored, because the one before it failed. {failure.Message}"));
        }
    }

    private sealed class Waiter(StoredEvents events, long end)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
    {
        public StoredEvents Events => events;

        /// <summary>The writer's running total of queued bytes, just after these events were added.</summary>
        public long End => end;
    }
}
