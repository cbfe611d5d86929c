using System.Threading.Channels;
using Microsoft.Extensions.Logging;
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
    /// How many empty reads the reader makes before it waits for the watch again. Polling is faster under load, since a
    /// watch reports a busy key only every 15 ms.
    /// </summary>
    private const int Looks = 2;

    /// <summary>
    /// The interval between checkpoints. Events from about this long before a crash are delivered again.
    /// </summary>
    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often an idle reader reads the queue's head from a majority, since its watch follows one replica, which may
    /// be cut off. Also how often the checkpoint is reloaded.
    /// </summary>
    private static readonly TimeSpan Doubt = TimeSpan.FromSeconds(5);

    /// <summary>The pause after a failure. If the reader threw, Orleans would pause for 10 s or more.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(10);

    /// <summary>How long a stop waits for deliveries that are under way, and then for the last checkpoint.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly TimeProvider _time = RealTime.Clock;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Countdown _overdue = new();
    private readonly Channel<bool> _signal =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    private readonly Serializer _serializer;
    private Task<bool> _saving = Task.FromResult(true);
    private Task _trimming = Task.CompletedTask;

    /// <summary>The last position that the watch has reported.</summary>
    private long _watched;
    private long _head;
    private int _looksLeft;
    private long _heardAt;
    private long _loadedAt;
    private long _loggedAt;

    /// <summary>The end of the cache when the previous checkpoint was taken.</summary>
    private long _savedEnd;

    /// <summary>A lower bound for the send times of the unread entries, in Unix milliseconds.</summary>
    private long _readUntil;

    public QueueReader(
        StoredQueues queues, int queue, RetryRules rules, SubscriberClasses classes, Serializer serializer, ILogger log)
    {
        (Store, Letters) = (new(queues, queue, serializer, log), new(queues, queue, serializer, log));
        (Cache, Rules, Log, _serializer) = (new(Signal, _time, log), rules, log, serializer);
        Classes = classes;
        _readUntil = Cache.Now;
    }

    public QueueCache Cache { get; }

    public QueueStore Store { get; }

    public QueueLetters Letters { get; }

    public RetryRules Rules { get; }

    public SubscriberClasses Classes { get; }

    public required ImplicitRecipients Recipients { get; init; }

    public ILogger Log { get; }

    /// <summary>The backlog as of the last tick. Any thread may read it.</summary>
    public Backlog Backlog { get; private set; } = new(0, 0, 0);

    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Canceled when a stopping reader no longer waits for deliveries in flight.</summary>
    public CancellationToken Overdue => _overdue.Token;

    public bool HasEnded => _stopping.IsCancellationRequested;

    private bool MayHaveNews => Cache.End <= _head || _looksLeft > 0;

    public Task Initialize(TimeSpan timeout)
    {
        KeepUpAsync().Ignore();
        Task.Run(WatchAsync).Ignore();
        return Task.CompletedTask;
    }

    public Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount) =>
        GetQueueMessagesAsync(maxCount, CancellationToken.None);

    /// <param name="maxCount">Not used: a page is bounded in bytes.</param>
    public async Task<IList<IBatchContainer>> GetQueueMessagesAsync(int maxCount, CancellationToken cancellationToken)
    {
        var found = new List<IBatchContainer>();
        try
        {
            if (!Cache.HasStarted || (!MayHaveNews && Cache.Wanted() is null))
                await _signal.Reader.ReadAsync(cancellationToken);
            await Classes.RefreshAsync(cancellationToken);
            if (!await FindHeadAsync(cancellationToken)) return found;
            if (Cache.Wanted() is var (from, to))
                Cache.Restore(await Store.ReadAsync(from, to, looksAhead: false, cancellationToken));
            if (MayHaveNews) found.AddRange(await ReadNewsAsync(cancellationToken));
        }
        catch (Exception e) when (e is KeyValueException or OrleansException)
        {
            if (MayLog()) Log.QueueNotRead(Store.Name, e.Message);
            await Task.Delay(Pause, _time, CancellationToken.None);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return found; // the agent shuts down, and would log the exception as an error
        }
        // Add an empty batch for each woken stream: the agent serves a stream's subscribers only after reading from it.
        found.AddRange(Cache.TakeWoken().Select(stream => new EventBatch(_serializer)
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

    /// <summary>
    /// Stops new deliveries when the agent begins to shut down. The agent calls <see cref="Shutdown"/> once its calls
    /// have ended.
    /// </summary>
    public void Stop()
    {
        Cache.IsClosed = true;
        _overdue.Start(Grace);
        _stopping.Cancel();
    }

    /// <summary>
    /// Saves the final checkpoint, but waits only briefly. A slow write continues while the silo deactivates its
    /// grains.
    /// </summary>
    public async Task Shutdown(TimeSpan timeout)
    {
        Dispose();
        if (!Cache.HasStarted) return;
        Task saving = SaveAsync();
        await saving.WaitAsync(Grace, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Saves a checkpoint with the subscribers' current positions, or logs a failure. Concurrent callers share a write.
    /// </summary>
    /// <returns>Whether the checkpoint is stored.</returns>
    public async Task<bool> SaveAsync()
    {
        await _saving;
        if (_saving.IsCompleted) StartSaving([.. Cache.Subscriptions.Lags]);
        return await _saving;
    }

    public void Dispose()
    {
        Stop();
        _overdue.Dispose();
    }

    private void Signal() => _signal.Writer.TryWrite(true);

    private async Task<List<EventBatch>> ReadNewsAsync(CancellationToken cancellation)
    {
        _looksLeft = Math.Max(0, _looksLeft - 1);
        var page = await Store.ReadAsync(Cache.End, Math.Max(Cache.End, _head + 1), looksAhead: true, cancellation);
        if (page.To == page.From) return [];
        (_head, _looksLeft) = (Math.Max(_head, page.To - 1), Looks);
        if (page.Batches is [.., { Stored.SentAt: var sent }]) _readUntil = sent > 0 ? sent : Cache.Now;
        // The sender of a letter may know a class that this silo takes as removed. It has stored the class's key.
        if (page.Batches.Exists(ImplicitRecipients.HasImplicitRecipient))
            await Classes.RefreshAsync(isForced: true, cancellation);
        await Recipients.AttachAsync(page, Cache.Subscriptions, Log);
        return Cache.Offer(page);
    }

    private async Task KeepUpAsync()
    {
        for (var tick = 0L; ; tick++)
        {
            await Task.Delay(Tick, _time, Stopping);
            if (HasEnded) return;
            Signal();
            Lag[] lags = [.. Cache.Subscriptions.Lags];
            var head = Math.Max(_head, Volatile.Read(ref _watched));
            if (head == 0 || head < Cache.End) _readUntil = Cache.Now;
            Backlog = Backlog.Of(lags, Cache, head, _readUntil);
            if (!Cache.HasStarted) continue;
            Cache.Trim(Store.Checkpoint.Oldest);
            // Wake lagging streams, or the agent would drop them after StreamInactivityPeriod, and never retry a failed
            // lookup.
            foreach (var stream in Cache.Subscriptions.StreamsBehind) Cache.Wake(stream);
            // A large checkpoint is written less often.
            if (_saving.IsCompleted && tick % (1 + (Store.Checkpoint.Lagging?.Length ?? 0) / 1000) == 0)
                StartSaving(lags);
            if (_trimming.IsCompleted)
                _trimming = InBackgroundAsync(
                    () => Task.WhenAll(Store.TrimAsync(Stopping), Letters.TrimAsync(Stopping)));
        }
    }

    private void StartSaving(Lag[] lags)
    {
        var (end, recent) = (Cache.End, HasEnded ? long.MaxValue : _savedEnd);
        _savedEnd = end;
        _saving = InBackgroundAsync(async () =>
        {
            // Reload first, since the queue's previous reader may have written its last checkpoint late.
            if (HasEnded || _time.GetElapsedTime(_loadedAt) >= Doubt)
            {
                await Store.LoadCheckpointAsync(CancellationToken.None).ConfigureAwait(false);
                _loadedAt = _time.GetTimestamp();
            }
            await Store.SaveCheckpointAsync(lags, end, recent, CancellationToken.None).ConfigureAwait(false);
        });
    }

    /// <summary>
    /// Updates the queue's head (its last position), and loads the checkpoint once a head exists. A restore into
    /// running silos writes the heads last, so the checkpoint and all entries are there by then.
    /// </summary>
    /// <returns>False if the queue has never had an entry.</returns>
    private async Task<bool> FindHeadAsync(CancellationToken cancellation)
    {
        if (Volatile.Read(ref _watched) is var watched && watched > _head)
            (_head, _heardAt) = (watched, _time.GetTimestamp());
        if (_time.GetElapsedTime(_heardAt) >= Doubt)
        {
            var head = await Store.ReadHeadAsync(cancellation);
            _heardAt = _time.GetTimestamp();
            if (Cache.HasStarted && head + 1 < Cache.End)
                throw new OrleansException(
                    $"The queue has been read up to position {Cache.End - 1}, but the store has {head} as its last "
                    + "position. After a restore, the next event corrects this. Otherwise, set the key "
                    + $"'{SequenceKeys.HeadOf(Store.Name)}' to the higher number.");
            _head = Math.Max(_head, head);
        }
        if (Cache.HasStarted || _head == 0) return Cache.HasStarted;
        await Store.LoadCheckpointAsync(cancellation);
        await Classes.RefreshAsync(isForced: true, cancellation); // a restore may have brought absent classes
        Cache.Start(Store.Checkpoint);
        _savedEnd = Cache.End;
        return true;
    }

    private async Task WatchAsync()
    {
        while (!HasEnded)
        {
            try
            {
                await foreach (var head in Store.WatchHeadAsync(Stopping).ConfigureAwait(false))
                {
                    Volatile.Write(ref _watched, head);
                    Signal();
                }
            }
            catch (KeyValueException e)
            {
                if (!HasEnded && MayLog()) Log.QueueNotRead(Store.Name, e.Message);
            }
            await Task.Delay(Pause, _time, Stopping).ConfigureAwait(false);
        }
    }

    /// <returns>False if the work failed.</returns>
    private async Task<bool> InBackgroundAsync(Func<Task> work)
    {
        try
        {
            await Task.Run(work, CancellationToken.None).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is not (OperationCanceledException or OutOfMemoryException))
        {
            if (MayLog()) Log.CheckpointNotSaved(Store.Name, e.Message);
            return false;
        }
    }

    private bool MayLog()
    {
        if (_loggedAt != 0 && _time.GetElapsedTime(_loggedAt) < LogInterval) return false;
        _loggedAt = _time.GetTimestamp();
        return true;
    }
}
