using System.Threading.Channels;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// The changes of this replica in the order of their change numbers, read once for all watchers. A change wakes
/// only the watchers that it concerns (rule R153). Without watchers nothing runs, and the writer only reads one field.
/// </summary>
/// <remarks>
/// Every wait resumes in its caller's context, bypassing the thread pool, so that the simulation stays deterministic. A
/// semaphore's cancelable wait does not, which is why this class uses channels.
/// </remarks>
/// <param name="progress">How far catch-up has examined each peer.</param>
internal sealed class ChangeFeed(
    Replica replica, NodeId self, OperationClock clock, WatcherTurns turns, CoalescedReads reads,
    Func<VersionVector> progress)
{
    /// <summary>Changes kept in memory; a watcher that is further behind reads the store.</summary>
    private const int Capacity = 16_384;

    /// <summary>
    /// The most changes that a watcher searches for its prefix while it holds the feed's lock. A watcher that is
    /// further behind uses the <see cref="Backlog"/>, whose pages are sorted by key.
    /// </summary>
    private const int MaxSearched = 1000;

    /// <summary>
    /// The feed's rate-limiting window, in milliseconds. The feed reads each commit immediately until it has done
    /// <see cref="WindowWork"/> in a window, and then pauses for one window. So a quiet node adds no delay, and a busy
    /// node coalesces the changes of a hot key.
    /// </summary>
    private const int Window = 15;

    /// <summary>The work that the feed may do in one window before it pauses, in units of one change.</summary>
    private const int WindowWork = 96;

    /// <summary>The cost of one read of the store, in units of one change.</summary>
    private const int ReadWork = 3;

    /// <summary>The number of woken watchers that cost about as much as one change.</summary>
    private const int WatchersPerChange = 8;

    private const int Page = 1000;

    /// <summary>Changes in one page for a watcher.</summary>
    private const int WatcherPage = 256;

    /// <summary>The sleep length from which a watcher's timeout is rounded up to a shared timer tick.</summary>
    private static readonly TimeSpan LongSleep = TimeSpan.FromSeconds(1);

    private readonly RecentChanges _recent = new(Capacity);
    private readonly Watermarks _watermarks = new();
    private readonly Lock _gate = new();
    private readonly AudienceIndex _audiences = new(turns);
    private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(1);
    private int _readers;
    private long _end;
    private long _epoch;

    /// <summary>When the store read in progress began; long.MaxValue if there is none.</summary>
    private long _readingSince = long.MaxValue;

    private IAcceptorStore Store => replica.Store;

    public BacklogPages Backlog { get; } = new(replica.Store, replica.Scans);

    public int Watchers => Volatile.Read(ref _readers);

    /// <summary>Whether the feed has been waiting for the disk for so long that the disk counts as hanging.</summary>
    public bool Hangs => Volatile.Read(ref _readingSince) <= clock.Now - clock.Timing.Suspicion;

    /// <summary>
    /// The sequence number of the latest watermark, a record of how far catch-up had got (see
    /// <see cref="Watermarks"/>). All later ones have higher numbers.
    /// </summary>
    public long WatermarkNumber
    {
        get
        {
            lock (_gate) return _watermarks.Number;
        }
    }

    /// <summary>Reads the changes until canceled. After an exception, the feed must be replaced.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var (since, work) = (0L, 0L);
        while (true)
        {
            await _wake.Reader.ReadAsync(cancellation);
            if (clock.Now - since >= Window) (since, work) = (clock.Now, 0);
            var from = Volatile.Read(ref _end);
            var woken = turns.Requested;
            ReadNew();
            work += ReadWork + (Volatile.Read(ref _end) - from) + ((turns.Requested - woken) / WatchersPerChange);
            if (work >= WindowWork) await Task.Delay(TimeSpan.FromMilliseconds(Window), clock.Time, cancellation);
        }
    }

    /// <summary>Adds a watcher; the first one starts the feed.</summary>
    public Subscription Add(Interest interest)
    {
        Audience audience;
        lock (_gate)
        {
            if (_readers++ == 0)
            {
                replica.Committed += Wake; // first, or a commit could be missed
                _end = Store.LastChange;
                _epoch = Store.State.Epoch;
                _recent.Reset(_end);
                _watermarks.Clear();
            }
            audience = _audiences.Join(interest, _end);
        }
        return new(audience, audience.Values?.Join() ?? 0);
    }

    /// <summary>Removes a watcher; after the last one the feed stops.</summary>
    public void Remove(Subscription subscription)
    {
        subscription.Audience.Values?.Leave(subscription.Seat);
        lock (_gate)
        {
            _audiences.Leave(subscription.Audience);
            if (--_readers > 0) return;
            replica.Committed -= Wake;
            _recent.Reset(_end);
        }
    }

    /// <summary>
    /// The change numbers at which a new watch starts, one for each node. The peers' numbers are read first, so that
    /// this node's number includes everything that they cover.
    /// </summary>
    public VersionVector Now()
    {
        var peers = progress();
        return peers.With(self, Store.LastChange);
    }

    /// <summary>The changes after a position that concern a watch, once it is that watch's turn.</summary>
    /// <param name="epoch">The clear epoch that the watch has seen. A newer one ends the wait.</param>
    /// <param name="patience">How long to wait for a change; then the page is empty.</param>
    public async Task<FeedPage> NextAsync(
        Subscription subscription, long position, long epoch, TimeSpan patience, CancellationToken cancellation)
    {
        if (patience > TimeSpan.Zero && TrySleep(subscription, position, epoch) is { } sleeper)
        {
            // Heartbeats that are due together share the cost of waking a thread.
            if (patience >= LongSleep) patience = SharedTick.After(patience, clock.Time);
            using var timeout = clock.Time.CreateTimer(EndSleep, sleeper, patience, Timeout.InfiniteTimeSpan);
            using var canceled = cancellation.UnsafeRegister(EndSleep, sleeper);
            await sleeper.Task;
            position = sleeper.Position;
        }
        else
        {
            await turns.NextAsync();
        }
        cancellation.ThrowIfCancellationRequested();
        var audience = subscription.Audience;
        var page = RecentAfter(position, audience)
            ?? await Backlog.AfterAsync(position, audience.Interest, cancellation);
        if (page.Changes.Count < WatcherPage) return page;
        return page with { Changes = [.. page.Changes.Take(WatcherPage)], End = page.Changes[WatcherPage - 1].Change };
    }

    /// <summary>Reads the changes that match a watch's prefix, within a short range of change numbers.</summary>
    public async ValueTask<List<Changed>> BetweenAsync(
        long since, long upTo, Interest interest, CancellationToken cancellation)
    {
        var found = new List<Changed>();
        while (since < upTo && !TryAddRecent())
        {
            var page = await Backlog.AfterAsync(since, interest, cancellation);
            found.AddRange(page.Changes);
            since = page.End;
        }
        // The feed may not have read the very last commits yet.
        if (since < upTo) found.AddRange(Changed.In(Store.Changes(since, (int)(upTo - since))));
        return found.FindAll(changed => changed.Change <= upTo && interest.Covers(changed.Key));

        bool TryAddRecent()
        {
            lock (_gate)
            {
                if (since < _recent.From) return false;
                found.AddRange(_recent.Between(since, upTo, interest, int.MaxValue));
                since = Math.Max(since, _end);
                return true;
            }
        }
    }

    /// <summary>Wakes all sleeping watchers, so that they look for changes that this replica has not stored.</summary>
    public void WakeAll()
    {
        lock (_gate)
            foreach (var audience in _audiences.All)
                audience.WakeAll(_end);
    }

    /// <summary>
    /// The peers' change numbers that a watcher has covered by reaching a position in this feed; null if unknown.
    /// </summary>
    /// <param name="after">Only watermarks with a higher number are valid for the watcher.</param>
    public VersionVector? ReachedBy(long position, long after)
    {
        lock (_gate) return _watermarks.ReachedBy(position, after);
    }

    private FeedPage? RecentAfter(long position, Audience audience)
    {
        lock (_gate)
        {
            var end = Math.Max(position, audience.EndWithin(_end));
            if (position >= audience.LastChange) return new([], Start: end, end, IsRecent: true);
            if (position < _recent.From) return null;
            if (audience.Interest.Prefix.Length > 0 && audience.LastChange - position > MaxSearched) return null;
            var changes = _recent.Between(position, audience.LastChange, audience.Interest, WatcherPage);
            return new(changes, position, end, IsRecent: true);
        }
    }

    /// <summary>Registers a watcher as sleeping until a change concerns it.</summary>
    /// <returns>Null if the watcher has something to do.</returns>
    private Audience.Sleeper? TrySleep(Subscription subscription, long position, long epoch)
    {
        var audience = subscription.Audience;
        lock (_gate)
            return position >= audience.LastChange && epoch >= _epoch ? audience.Sleep(subscription, position) : null;
    }

    private void EndSleep(object? state)
    {
        var sleeper = (Audience.Sleeper)state!;
        lock (_gate) sleeper.Subscription.Audience.Wake(sleeper, _end);
    }

    /// <summary>Wakes the feed's loop after a commit. Called on the writer thread.</summary>
    private void Wake(StoreBatch committed) => _wake.Writer.TryWrite(true);

    /// <summary>
    /// Reads the store's new changes into the feed. The catch-up progress is recorded with them only if nothing was
    /// stored during the last read.
    /// </summary>
    private void ReadNew()
    {
        long number;
        lock (_gate) number = _watermarks.Begin();
        var peers = progress();
        while (true)
        {
            var before = Store.LastChange;
            Volatile.Write(ref _readingSince, clock.Now);
            var page = Store.Changes(_end, Page);
            Volatile.Write(ref _readingSince, long.MaxValue);
            var isWhole = page.Count < Page && Store.LastChange == before;
            Append(page, isWhole ? before : 0, number, peers);
            if (page.Count < Page) return;
        }
    }

    /// <summary>Appends a page. The feed may have been restarted meanwhile, which is harmless.</summary>
    private void Append(IReadOnlyList<ChangedKey> page, long whole, long number, VersionVector peers)
    {
        // Read these two after the page, so that they reflect every clear and erasure that has affected it.
        var epoch = Store.State.Epoch;
        var erased = Store.ErasedUpTo;
        var toScreen = new List<Audience>();
        lock (_gate)
        {
            var from = _end;
            var end = Math.Max(from, Math.Max(whole, page.Count > 0 ? page[^1].Change : 0));
            // A tombstone erased before the feed read it could be any key's, and a clear affects all keys.
            var concernsAll = erased > from || epoch > _epoch;
            _epoch = Math.Max(_epoch, epoch);
            if (concernsAll)
                foreach (var audience in _audiences.All)
                    audience.Doubt(from, end);
            foreach (var changed in Changed.In(page).Where(changed => changed.Change > from))
            {
                _recent.Add(changed);
                if (!concernsAll) _audiences.Announce(changed, toScreen);
                // Advance only now, or after an exception a watcher's token could pass a change that it never got.
                _end = changed.Change;
            }
            _end = end;
            if (whole > 0) _watermarks.Add(number, _end, peers, clock.Now);
        }
        foreach (var audience in toScreen) _ = ScreenAsync(audience);
    }

    /// <summary>
    /// Reads the changed keys once for a group of watches that skip puts, so that a put of an unchanged value wakes
    /// none of them.
    /// </summary>
    private async Task ScreenAsync(Audience audience)
    {
        try
        {
            while (true)
            {
                await turns.NextAsync();
                Changed[] changes;
                lock (_gate) changes = audience.NextToScreen(FeedFollower.MaxReadAhead);
                if (changes.Length == 0) return;
                var puts = await Task.WhenAll(changes.Select(change => TryReadPutAsync(change, audience)));
                lock (_gate)
                    foreach (var (changed, put) in changes.Zip(puts))
                        audience.Publish(changed, put);
            }
        }
        catch (Exception e)
        {
            _wake.Writer.TryComplete(e); // fails the feed's loop, since these watches would never wake again
        }
    }

    private async Task<ScreenedPut?> TryReadPutAsync(Changed changed, Audience audience)
    {
        try
        {
            var entry = await reads.ReadAsync(changed.Key, changed.Change, -1, CancellationToken.None);
            if (entry is not { IsTombstone: false, Value: not null }) return null;
            return new ScreenedPut(entry.Revision, audience.Values is null ? null : ValuePrint.Of(entry));
        }
        catch (Exception)
        {
            // Returning no value wakes the watchers. Their own reads then hit the failure and handle it.
            return null;
        }
    }
}
