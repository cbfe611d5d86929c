using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Serialization;
using Orleans.Streams;
using OrleansKv.Providers;

namespace OrleansKv.Streaming;

/// <summary>
/// Reads one queue for its pulling agent, and keeps its checkpoint. A read waits until a watch reports a new entry, or
/// a subscriber needs old ones. While entries keep coming it reads ahead of the watch.
/// </summary>
/// <remarks>The agent's calls stay on its scheduler, which is what protects the cache.</remarks>
internal sealed class QueueReader : IQueueAdapterReceiver, IDisposable
{
    /// <summary>
    /// Reads that find nothing before the reader waits for the watch again, which reports a busy key only every 15 ms.
    /// </summary>
    private const int Looks = 2;

    /// <summary>Between two checkpoints: about this much is delivered again after a crash.</summary>
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A watch follows one replica, which may be cut off. So an idle reader asks a majority this often.
    /// </summary>
    private static readonly TimeSpan Doubt = TimeSpan.FromSeconds(5);

    /// <summary>After a failure. If the reader threw, Orleans would pause for 10 s or more.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    private readonly TimeProvider _time = RealTime.Clock;
    private readonly CancellationTokenSource _ended = new();
    private readonly Channel<bool> _signal =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly QueueStore _store;
    private readonly Serializer _serializer;
    private readonly ILogger _log;
    private ITimer? _ticks;
    private Task _upkeep = Task.CompletedTask;

    /// <summary>The last position that the watch has reported.</summary>
    private long _watched;
    private long _head;
    private int _looksLeft;
    private long _tickedAt;
    private long _heardAt;
    private long _loggedAt;

    public QueueReader(
        StoredQueues queues, int queue, StreamPullingAgentOptions agent, Serializer serializer, ILogger log)
    {
        (_store, _serializer, _log) = (new(queues, queue, serializer, log), serializer, log);
        Cache = new(agent, Signal, _time, log);
    }

    public QueueCache Cache { get; }

    public bool HasEnded => _ended.IsCancellationRequested;

    private bool MayHaveNews => Cache.End <= _head || _looksLeft > 0;

    public Task Initialize(TimeSpan timeout)
    {
        _ticks = _time.CreateTimer(_ => Signal(), null, Tick, Tick);
        Task.Run(WatchAsync).Ignore();
        return Task.CompletedTask;
    }

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) =>
        GetQueueMessagesAsync(maxCount, CancellationToken.None);

    /// <param name="maxCount">Not used: a page is bounded in bytes.</param>
    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        Cache.Settle();
        var (found, woken) = (new List<IBatchContainer>(), KeepUp());
        try
        {
            if (woken.Count == 0 && (!Cache.HasStarted || (!MayHaveNews && Cache.Wanted() is null)))
                await _signal.Reader.ReadAsync(cancellationToken);
            if (!await FindHeadAsync(cancellationToken)) return found;
            if (Cache.Wanted() is var (from, to))
                woken.UnionWith(Cache.Restore(await _store.ReadAsync(from, to, looksAhead: false, cancellationToken)));
            if (MayHaveNews) found.AddRange(await ReadNewsAsync(cancellationToken));
        }
        catch (Exception e) when (e is KeyValueException or OrleansException)
        {
            if (MayLog()) _log.QueueNotRead(_store.Name, e.Message);
            await Task.Delay(Pause, _time, CancellationToken.None);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return found; // the agent shuts down, and would log the exception as an error
        }
        // The agent runs the subscribers of a stream only when it has read something of that stream.
        found.AddRange(woken.Select(stream => new EventBatch(_serializer)
        {
            Stored = StoredEvents.None(stream),
            Sequence = Cache.End * EventBatch.PerEntry,
        }));
        return found;
    }

    /// <summary>
    /// Never called: the cache reports nothing as purged, because the checkpoint records the delivery.
    /// </summary>
    public Task MessagesDeliveredAsync(IList<IBatchContainer> messages) => Task.CompletedTask;

    public async Task Shutdown(TimeSpan timeout)
    {
        Dispose();
        if (!Cache.HasStarted) return;
        await _upkeep;
        using var deadline = new CancellationTokenSource(timeout, _time);
        await SaveAsync(Cache.Needed(), trims: false, deadline.Token);
    }

    public void Dispose()
    {
        _ticks?.Dispose();
        _ended.Cancel();
    }

    private void Signal() => _signal.Writer.TryWrite(true);

    private async Task<List<EventBatch>> ReadNewsAsync(CancellationToken cancellation)
    {
        _looksLeft = Math.Max(0, _looksLeft - 1);
        var page = await _store.ReadAsync(Cache.End, Math.Max(Cache.End, _head + 1), looksAhead: true, cancellation);
        if (page.To == page.From) return [];
        (_head, _looksLeft) = (Math.Max(_head, page.To - 1), Looks);
        Cache.Head = _head;
        return Cache.Offer(page);
    }

    /// <summary>Once a tick: saves the checkpoint in the background.</summary>
    /// <returns>
    /// The streams whose subscribers are behind. The agent would drop them, with what they have not got yet, after its
    /// StreamInactivityPeriod.
    /// </returns>
    private HashSet<StreamId> KeepUp()
    {
        if (!Cache.HasStarted || _time.GetElapsedTime(_tickedAt) < Tick * 0.9) return [];
        _tickedAt = _time.GetTimestamp();
        Cache.Trim(_store.Checkpoint.Oldest);
        var needed = Cache.Needed();
        if (_upkeep.IsCompleted) _upkeep = Task.Run(() => SaveAsync(needed, trims: true, _ended.Token));
        return Cache.StreamsBehind();
    }

    /// <summary>
    /// The checkpoint is read only when the queue has a head. A restore into running silos creates the heads last, so
    /// the reader then finds the saved checkpoint and all entries.
    /// </summary>
    /// <returns>False if the queue has never had an entry.</returns>
    private async Task<bool> FindHeadAsync(CancellationToken cancellation)
    {
        if (Volatile.Read(ref _watched) is var watched && watched > _head)
            (_head, _heardAt) = (watched, _time.GetTimestamp());
        if (_time.GetElapsedTime(_heardAt) >= Doubt)
        {
            var head = await _store.ReadHeadAsync(cancellation);
            _heardAt = _time.GetTimestamp();
            if (Cache.HasStarted && head + 1 < Cache.End)
                throw new OrleansException(
                    $"It has been read up to position {Cache.End - 1}, but its head is at {head}. Set the key "
                    + $"'{SequenceKeys.HeadOf(_store.Name)}' to the higher number.");
            _head = Math.Max(_head, head);
        }
        Cache.Head = _head;
        if (Cache.HasStarted || _head == 0) return Cache.HasStarted;
        await _store.LoadCheckpointAsync(cancellation);
        Cache.Start(_store.Checkpoint);
        return true;
    }

    private async Task WatchAsync()
    {
        while (!HasEnded)
        {
            try
            {
                await foreach (var head in _store.WatchHeadAsync(_ended.Token).ConfigureAwait(false))
                {
                    Volatile.Write(ref _watched, head);
                    Signal();
                }
            }
            catch (KeyValueException e)
            {
                if (!HasEnded && MayLog()) _log.QueueNotRead(_store.Name, e.Message);
            }
            await Task.Delay(Pause, _time, _ended.Token).ConfigureAwait(false);
        }
    }

    private async Task SaveAsync(long needed, bool trims, CancellationToken cancellation)
    {
        try
        {
            await _store.SaveCheckpointAsync(needed, cancellation).ConfigureAwait(false);
            if (trims) await _store.TrimAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (trims)
        {
            // The reader ends, and saves its last checkpoint.
        }
        catch (Exception e) when (e is KeyValueException or OrleansException or OperationCanceledException)
        {
            if (MayLog()) _log.CheckpointNotSaved(_store.Name, e.Message);
        }
    }

    private bool MayLog()
    {
        if (_loggedAt != 0 && _time.GetElapsedTime(_loggedAt) < LogInterval) return false;
        _loggedAt = _time.GetTimestamp();
        return true;
    }
}
