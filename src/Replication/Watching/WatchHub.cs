using System.Runtime.CompilerServices;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Policies;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>Opens and serves a node's watches, which follow the changes of its own replica.</summary>
internal sealed class WatchHub : IWatchable, IDisposable
{
    /// <summary>
    /// Seconds for which a node may lack a majority, or its disk may hang, before its watches end. A shorter stall only
    /// delays events.
    /// </summary>
    private const int Patience = 3;

    private readonly Replica _replica;
    private readonly ReplicaSet _replicas;
    private readonly OperationClock _clock;
    private readonly Func<ClusterConfiguration?> _configuration;
    private readonly Func<bool> _isStalled;
    private readonly CancellationTokenSource _stop = new();
    private readonly WatcherTurns _turns = new();
    private readonly CoalescedReads _reads;

    /// <summary>The context of new watches. It is replaced when its feed has failed.</summary>
    private volatile WatchContext _context;
    private bool _hasFeedRun;
    private volatile CancellationTokenSource _interruption = new();
    private volatile int _stalledTicks;

    /// <param name="configuration">
    /// The cluster's configuration; null while this node has no vote, or its new disk is still catching up.
    /// </param>
    /// <param name="isStalled">Whether no change can arrive: there is no majority, or the disk hangs.</param>
    internal WatchHub(
        Replica replica, KeyOperations keys, KeyLister lister, ReplicaSet replicas, ITermSource terms,
        OperationClock clock, StoreTime storeTime, ClockSteps steps, LockResolver locks, PolicyCopy policyCopy,
        Func<ClusterConfiguration?> configuration, Func<bool> isStalled)
    {
        _replica = replica;
        _replicas = replicas;
        _clock = clock;
        _configuration = configuration;
        _isStalled = isStalled;
        var settling = new SettlingReader(keys, replica, replicas, terms, clock);
        _reads = new(settling.RunAsync, () => replica.Store.LastChange, _stop.Token) { Turns = _turns };
        var peers = new PeerFeeds(replica.Store, replicas, clock, settling, _reads, _stop.Token);
        _context = new(
            replica, NewFeed(), peers, _reads, lister, _turns, new UndecidedChanges(replicas, terms, clock), replicas,
            clock, storeTime, steps, policyCopy, locks);
    }

    /// <summary>Whether a watch that resumes with this token continues a snapshot.</summary>
    public static bool IsInSnapshot(string token) => WatchToken.Decode(token)?.After is not null;

    public int MaxWatchers { get; set; } = Limits.DefaultWatchers;

    /// <summary>The number of open watches. For status and tests.</summary>
    public int Count => _context.Feed.Watchers;

    /// <inheritdoc cref="WatcherTurns.Requested"/>
    internal long Wakes => _turns.Requested;

    /// <inheritdoc cref="BacklogPages.Reads"/>
    internal long PagesRead => _context.Feed.Backlog.Reads;

    public ValueTask<WatchOpening> WatchAsync(WatchQuery query, CancellationToken cancellationToken) =>
        new(Open(query));

    internal Task RunAsync(LoopRunner loops, CancellationToken cancellation) => Task.WhenAll(
        loops.RunAsync("reading changes for watches", RunFeedAsync, cancellation),
        loops.RunAsync("waking watches", _turns.RunAsync, cancellation));

    /// <summary>Ends all watches. Clients resume them at another node.</summary>
    internal Task EndAsync() => _stop.CancelAsync();

    /// <summary>Ends the open watches when they may miss changes, as after the replica has lost its vote.</summary>
    internal void Interrupt() => _ = Interlocked.Exchange(ref _interruption, new()).CancelAsync();

    /// <summary>
    /// Called once a second. Ends the watches of a stalled node: their heartbeats would keep clients from resuming at
    /// another one (rule R143).
    /// </summary>
    internal void Tick()
    {
        _stalledTicks = IsStalled() ? _stalledTicks + 1 : 0;
        if (_stalledTicks > Patience) Interlocked.Exchange(ref _interruption, new()).Cancel();
        // A full replica stores no values that would wake its watchers, so wake them to follow the peers (rule R142).
        if (_context.Peers.Needed.Length > 0) _context.Feed.WakeAll();
        _context.Feed.Backlog.Tick();
    }

    public void Dispose()
    {
        _reads.Dispose();
        _stop.Dispose();
        _interruption.Dispose();
    }

    private bool IsStalled() => _isStalled() || _context.Feed.Hangs;

    private ChangeFeed NewFeed() => new ChangeFeed(_replica, _replicas.Self, _clock, _turns, _reads, CatchUpProgress);

    /// <summary>Runs the feed. A restart replaces it and ends its watches, which resume from their tokens.</summary>
    private Task RunFeedAsync(CancellationToken cancellation)
    {
        if (_hasFeedRun)
        {
            // A starting watch reads these two in the opposite order, so it cannot stay on the old feed.
            _context = _context with { Feed = NewFeed() };
            Interrupt();
        }
        _hasFeedRun = true;
        return _context.Feed.RunAsync(cancellation);
    }

    private WatchOpening Open(WatchQuery query)
    {
        if (_configuration() is not { } configuration)
            return new WatchOpening.Unavailable(
                $"{_replicas.Self} has no vote, or has not caught up yet: use another node.");
        if (_stop.IsCancellationRequested) return new WatchOpening.Unavailable($"{_replicas.Self} is stopping.");
        if (_replicas.LacksMajority)
            return new WatchOpening.Unavailable(
                $"{_replicas.Self} reaches no majority of the replicas: check the other nodes and the network.");
        if (_stalledTicks > Patience && IsStalled())
            return new WatchOpening.Unavailable($"{_replicas.Self} reaches too few voters, or its disk hangs.");
        if (Count >= MaxWatchers)
            return new WatchOpening.Unavailable(
                $"{_replicas.Self} already has {MaxWatchers} watches: use another node, or raise maxWatchers.");
        if (query.Token is null) return new WatchOpening.Opened(EnumerateAsync(query, null, null));
        if (WatchToken.Decode(query.Token) is not { } token)
            return new WatchOpening.Gone(
                "The watch token cannot be read: it is damaged, or was not issued by OrleansKv.");
        return token.Cluster == configuration.ClusterId
            ? new WatchOpening.Opened(EnumerateAsync(query, token, WhyNotFrom(token, configuration)))
            : new WatchOpening.Gone("The watch token belongs to another cluster.");
    }

    /// <summary>Why the changes since the token cannot be delivered; null when they can.</summary>
    private string? WhyNotFrom(WatchToken token, ClusterConfiguration configuration)
    {
        var position = token.Positions[_replicas.Self];
        if (token.ConfigurationEpoch != configuration.ConfigurationEpoch)
            return "The voters of the cluster have changed since the watch token was issued.";
        if (position > _replica.Store.LastChange)
            return $"The watch token names a position that {_replicas.Self} has not reached.";
        return position < _replica.Store.ErasedUpTo
            ? "The watch token is too old: deletions since it was issued have been erased."
            : null;
    }

    private async IAsyncEnumerable<WatchEvent> EnumerateAsync(
        WatchQuery query, WatchToken? from, string? resync,
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        using var ended =
            CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, _interruption.Token, cancellation);
        if (_configuration() is not { } configuration) yield break; // it has lost its vote since it was opened
        var context = _context;
        var subscription = context.Feed.Add(Interest.Of(query));
        try
        {
            var start = from ?? StartNow(configuration, query.Snapshot);
            if (resync is not null) start = start with { ConfigurationEpoch = configuration.ConfigurationEpoch };
            var watcher = new Watcher(context, subscription, query, start, resync);
            await using var events = watcher.RunAsync(ended.Token).GetAsyncEnumerator(ended.Token);
            while (await NextAsync(events, cancellation)) yield return events.Current;
        }
        finally
        {
            context.Feed.Remove(subscription);
        }
    }

    private WatchToken StartNow(ClusterConfiguration configuration, bool snapshot)
    {
        // Read the positions first, so that no event after them is covered by a clear up to this epoch.
        var (positions, epoch) = (_context.Feed.Now(), _replica.Store.State.Epoch);
        return new(
            configuration.ClusterId, configuration.ConfigurationEpoch, epoch, positions,
            snapshot ? "" : null);
    }

    /// <returns>False when this node has ended the watch; clients then resume at another node.</returns>
    private async ValueTask<bool> NextAsync(
        IAsyncEnumerator<WatchEvent> events, CancellationToken cancellation)
    {
        try
        {
            return await events.MoveNextAsync();
        }
        catch (StoreException e)
        {
            _replica.Fail(e);
            return false;
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            cancellation.ThrowIfCancellationRequested();
            await Task.Yield(); // the code of an embedded client must not run on the thread that ends all watches
            return false;
        }
    }

    /// <summary>How far catch-up has examined the disk of each peer.</summary>
    private VersionVector CatchUpProgress()
    {
        var positions = VersionVector.None;
        var configuration = _configuration();
        foreach (var link in _replicas.Links)
        {
            if (link.Node == _replicas.Self || configuration?.DiskOf(link.Node) is not { } disk) continue;
            var change = _replica.Store.Progress(link.Node, disk);
            if (change > 0) positions = positions.With(link.Node, change);
        }
        return positions;
    }
}
