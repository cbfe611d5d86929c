using System.Runtime.CompilerServices;
using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// One watch. It has a position in the feed instead of a queue, so its memory does not grow with a slow client.
/// docs/internals/protocol/watches.md explains why no change is skipped.
/// </summary>
internal sealed class Watcher
{
    /// <summary>Reads started ahead of the next event.</summary>
    private const int ReadAhead = 16;

    /// <summary>
    /// The most reads started ahead while entries are small. Each read is a round trip, so this bounds the rate of
    /// events; large entries would be evicted before they are delivered.
    /// </summary>
    private const int MaxReadAhead = 64;
    private const int SmallEntry = 16 * 1024;

    /// <summary>Keys in one page of a snapshot.</summary>
    private const int SnapshotPage = 100;

    /// <summary>
    /// Bytes of entries in one page of a snapshot. Each watcher holds a page of its own; large entries are read once
    /// for all.
    /// </summary>
    private const int SnapshotBytes = 64 * 1024;

    /// <summary>Milliseconds before the next try.</summary>
    private const int RetryPause = 100;
    private const int ReleasePause = 10;

    /// <summary>The longest wait for the feed, in milliseconds: it does not report that the disk is full.</summary>
    private const int LongestWait = 1000;

    /// <summary>The last changes of a replica that a new watch settles: more than are ever in flight.</summary>
    private const int Newest = 512;

    private readonly WatchContext _context;
    private readonly string _prefix;
    private readonly int _heartbeat;
    private readonly DeliveredRevisions _delivered = new();
    private readonly bool _isNew;

    /// <summary>
    /// Reads up to this ticket may be older than what the client has received: from another node, or from a page.
    /// </summary>
    private long _staleUpTo;
    private long _lastEventAt;
    private int _readAhead = ReadAhead;
    private string? _resync;

    /// <summary>Null in an ordinary watch.</summary>
    private RevisionTrail? _trail;
    private WatchToken _token;

    /// <summary>Watermarks up to this number are not valid for this watch; MaxValue while it is behind.</summary>
    private long _watermarksAfter;

    /// <param name="start">Where to start.</param>
    /// <param name="resync">Why the changes since then cannot be delivered; null when they can.</param>
    public Watcher(WatchContext context, WatchQuery query, WatchToken start, string? resync)
    {
        (_context, _prefix, _token, _resync) = (context, query.Prefix, start, resync);
        _heartbeat = query.Heartbeat ?? context.Cluster.Timing.Heartbeat;
        _lastEventAt = context.Cluster.Clock.Now;
        _staleUpTo = context.Reads.Ticket;
        _isNew = query.Token is null;
        // The token of an ordinary watch does not say when that began.
        if (query.History) _trail = _isNew ? TrailFromNow() : new(start.Trail ?? new(From: 0, []));
        _watermarksAfter = _isNew ? context.Feed.WatermarkNumber : long.MaxValue;
    }

    private ClusterContext Cluster => _context.Cluster;

    private long Position => _token.Positions[Cluster.Self];

    public async IAsyncEnumerable<WatchEvent> RunAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_isNew) await SkipToNewestOfPeersAsync(cancellation);
        if (_isNew && _token.After is null)
        {
            await SettleNewestAsync(cancellation);
            yield return NewEvent(WatchKind.Ready);
        }
        while (true)
        {
            if (_resync is { } reason)
            {
                yield return Resync(reason);
                await SkipToNewestOfPeersAsync(cancellation);
            }
            if (_token.After is not null)
            {
                await foreach (var existing in SnapshotAsync(cancellation)) yield return existing;
                if (_resync is not null) continue;
                yield return NewEvent(WatchKind.Synced);
            }
            await foreach (var change in FollowAsync(cancellation)) yield return change;
        }
    }

    /// <summary>
    /// Settles the newest entries. Otherwise a client that reads the store after Ready could see the old entry of a
    /// key, and never receive the new one; and a snapshot could leave out a new key that only this replica has accepted
    /// so far, because it is made of the keys of any majority.
    /// </summary>
    private async Task SettleNewestAsync(CancellationToken cancellation)
    {
        var newest = _context.Store.Changes(Math.Max(0, Position - Newest), Newest)
            .Where(changed => IsWanted(changed.Key))
            .Select(changed => changed.Key).ToArray();
        foreach (var chunk in newest.Chunk(ReadAhead))
        {
            foreach (var key in chunk) _context.Reads.Prefetch(key, Position, -1);
            foreach (var key in chunk)
            {
                var entry = await _context.Reads.ReadAsync(key, Position, -1, cancellation);
                // A snapshot has yet to deliver it.
                if (entry is not null && _token.After is null) _trail?.Skip(key, entry.Revision);
            }
        }
    }

    /// <summary>
    /// The catch-up of a full replica stands still, so a new watch would repeat all changes since the disk filled up.
    /// </summary>
    private async Task SkipToNewestOfPeersAsync(CancellationToken cancellation)
    {
        foreach (var peer in _context.Peers.Needed)
        {
            var since = Math.Max(_token.Positions[peer.Node], (peer.Status?.LastChange ?? 0) - Newest);
            if (await _context.Peers.ReadAsync(peer, since, _token.ConfigurationEpoch) is not { } page) continue;
            foreach (var chunk in WantedIn(page).Chunk(ReadAhead)) await SettleAsync(page, chunk, cancellation);
            Advance(peer, page.End);
        }
    }

    private WatchEvent Resync(string reason)
    {
        _resync = null;
        _delivered.Clear();
        if (_trail is not null) _trail = TrailFromNow();
        _watermarksAfter = _context.Feed.WatermarkNumber;
        _token = _token with
        {
            Positions = _context.Feed.Now(),
            After = "",
            Epoch = Math.Max(_token.Epoch, Cluster.Terms.Epoch),
        };
        return NewEvent(WatchKind.Resync, reason: reason);
    }

    /// <summary>
    /// Delivers every key with the prefix, after the key at which the token was interrupted. The changes are delivered
    /// between the pages: a snapshot may take longer than tombstones are kept.
    /// </summary>
    private async IAsyncEnumerable<WatchEvent> SnapshotAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_token.After!.Length == 0) await SettleNewestAsync(cancellation);
        var rest = KeySelection.Of(new(_prefix, _token.After.Length == 0 ? null : _token.After, SnapshotPage));
        while (true)
        {
            var page = await NextPageAsync(rest, cancellation).WaitAsync(cancellation);
            if (page is null)
            {
                await PauseAsync(cancellation);
                continue;
            }
            foreach (var chunk in page.Keys.Chunk(ReadAhead))
            {
                var ticket = _context.Reads.Ticket;
                foreach (var open in chunk.Where(key => key.Chosen is null))
                    _context.Reads.Prefetch(open.Key, 0, ticket);
                foreach (var candidate in chunk)
                {
                    var key = candidate.Key;
                    var entry = candidate.Chosen ?? await _context.Reads.ReadAsync(key, 0, ticket, cancellation);
                    if (entry is { Lock: not null }) entry = await CaughtUpAsync(key, entry, cancellation);
                    var done = _token.After;
                    _token = _token with { After = key.Text };
                    if (entry is null or { IsTombstone: true } || Cluster.StoreTime.IsDue(entry)) continue;
                    if (await ClearBeforeAsync(entry.Epoch, cancellation) is { } clear) yield return clear;
                    foreach (var revision in RevisionsOf(key, entry, done)) yield return revision;
                    if (MustDeliver(key, entry)) yield return NewEvent(key, entry);
                }
            }
            if (page.Rest is not { } more) break;
            rest = more;
            // One page of them: a client that is slower than the writes must reach the end of the snapshot, too.
            await foreach (var change in NextAsync(TimeSpan.Zero, cancellation)) yield return change;
            if (_resync is not null) yield break;
        }
        _token = _token with { After = null };
    }

    /// <summary>
    /// A snapshot has every acknowledged write, so it waits for one that a transaction has committed and not yet
    /// released. Taken from the record, the write could be followed by the older entry that the feed still has.
    /// </summary>
    private async Task<Entry?> CaughtUpAsync(Key key, Entry locked, CancellationToken cancellation)
    {
        ProvenEntry? visible;
        while ((visible = await ForeignExecutions.VisibleAsync(
            Cluster, key, locked, Cluster.Clock.Deadline, async () => new(await ReadAsync()))) is null)
            await PauseAsync(cancellation);
        if (visible.Entry?.Revision == locked.Revision) return locked;
        while (true)
        {
            var entry = await ReadAsync();
            if (entry?.Lock != locked.Lock) return entry;
            await Task.Delay(TimeSpan.FromMilliseconds(ReleasePause), Cluster.Time, cancellation);
        }

        ValueTask<Entry?> ReadAsync() => _context.Reads.ReadAsync(key, 0, _context.Reads.Ticket, cancellation);
    }

    private async Task<CandidatePage?> NextPageAsync(KeySelection keys, CancellationToken cancellation)
    {
        await _context.Pages.WaitAsync(CancellationToken.None); // the caller does not wait once it is canceled
        try
        {
            return cancellation.IsCancellationRequested ? null : await ReadPageAsync(keys);
        }
        finally
        {
            _context.Pages.Release();
        }
    }

    private async Task<CandidatePage?> ReadPageAsync(KeySelection keys)
    {
        if (await _context.Lister.Scan.NextPresentAsync(keys, SnapshotPage, SnapshotBytes) is not { } page) return null;
        _staleUpTo = _context.Reads.Ticket;
        return page with
        {
            Keys = [.. page.Keys.Select(key => key.Chosen?.Bytes > SmallEntry ? key with { Chosen = null } : key)],
        };
    }

    /// <summary>Delivers the changes after the position, until a resync is needed.</summary>
    private async IAsyncEnumerable<WatchEvent> FollowAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        while (_resync is null)
        {
            var rest = _heartbeat - (Cluster.Clock.Now - _lastEventAt);
            if (rest <= 0) yield return NewEvent(WatchKind.Idle);
            else await foreach (var change in NextWithin(Math.Min(rest, LongestWait))) yield return change;
        }

        IAsyncEnumerable<WatchEvent> NextWithin(long milliseconds) => _context.Peers.Needed is [_, ..] peers
            ? NextWithPeersAsync(peers, cancellation)
            : NextAsync(TimeSpan.FromMilliseconds(milliseconds), cancellation);
    }

    /// <summary>Delivers the next changes of each peer and of this replica, which is full (rule R142).</summary>
    private async IAsyncEnumerable<WatchEvent> NextWithPeersAsync(
        IReplicaLink[] peers, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_token.ConfigurationEpoch != Cluster.Terms.ConfigurationEpoch)
        {
            _token = _token with { ConfigurationEpoch = Cluster.Terms.ConfigurationEpoch };
            _resync = "The voters of the cluster have changed while the disk of this node was full.";
            yield break;
        }
        var pages = peers.Select(peer => _context.Peers.Poll(peer, _token)).OfType<PeerPage>().ToArray();
        foreach (var page in pages.TakeWhile(_ => _resync is null))
            await foreach (var change in DeliverAsync(page, cancellation))
                yield return change;
        if (_resync is not null) yield break;
        await foreach (var change in NextAsync(TimeSpan.Zero, cancellation)) yield return change;
        if (pages.Length == 0) await Task.Delay(TimeSpan.FromMilliseconds(PeerFeeds.Pause), Cluster.Time, cancellation);
    }

    /// <summary>
    /// A peer does not say which deletions it has erased. But this replica has stored each of them (rule R28), so its
    /// own changes come first wherever one may be missing.
    /// </summary>
    private async IAsyncEnumerable<WatchEvent> DeliverAsync(
        PeerPage page, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var own in UpToAsync(page.OwnChange, cancellation)) yield return own;
        if (_resync is not null) yield break;
        // All peers name the same keys: in short turns, a repetition comes while the key is still remembered.
        var wanted = WantedIn(page).Take(MaxReadAhead).ToArray();
        foreach (var chunk in wanted.Chunk(ReadAhead))
        {
            var ticket = await SettleAsync(page, chunk, cancellation);
            foreach (var changed in chunk) _context.Reads.Prefetch(changed.Key, 0, ticket);
            foreach (var (change, key, _, _) in chunk)
            {
                if (await _context.Reads.ReadAsync(key, 0, ticket, cancellation) is not { IsBlank: false } entry)
                {
                    await foreach (var own in UpToAsync(_context.Store.LastChange, cancellation)) yield return own;
                    if (_resync is not null) yield break;
                    continue;
                }
                if (await ClearBeforeAsync(entry.Epoch, cancellation) is { } clear) yield return clear;
                foreach (var revision in RevisionsOf(key, entry, after: null)) yield return revision;
                Advance(page.Peer, change);
                if (MustDeliver(key, entry)) yield return NewEvent(key, entry);
            }
        }
        Advance(page.Peer, wanted.Length < MaxReadAhead ? page.End : wanted[^1].Change);
    }

    /// <summary>Delivers the changes of this replica up to a number, or finds that a resync is needed.</summary>
    private async IAsyncEnumerable<WatchEvent> UpToAsync(
        long change, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var wait = 0; Position < change && _resync is null; wait = PeerFeeds.Pause)
            await foreach (var own in NextAsync(TimeSpan.FromMilliseconds(wait), cancellation))
                yield return own;
    }

    private IEnumerable<ChangedKey> WantedIn(PeerPage page) => page.Changes.Where(changed =>
        changed.Change > _token.Positions[page.Peer.Node] && !changed.Accepted.IsNone && IsWanted(changed.Key));

    /// <returns>The ticket after which their keys may be read.</returns>
    private async Task<long> SettleAsync(PeerPage page, ChangedKey[] changes, CancellationToken cancellation)
    {
        var settling = Task.WhenAll(changes.Select(changed => _context.Peers.SettleAsync(page, changed)));
        return Math.Max(_staleUpTo, (await settling.WaitAsync(cancellation)).Max());
    }

    /// <summary>Delivers the next page of changes after the position, or finds that a resync is needed.</summary>
    /// <param name="patience">How long to wait for a change.</param>
    private async IAsyncEnumerable<WatchEvent> NextAsync(
        TimeSpan patience, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var epoch = _context.Store.State.Epoch;
        if (await ClearBeforeAsync(epoch, cancellation) is { } clear) yield return clear;
        var page = await _context.Feed.NextAsync(Position, patience, cancellation);
        if (!page.IsRecent) _watermarksAfter = long.MaxValue;
        else if (_watermarksAfter == long.MaxValue) _watermarksAfter = _context.Feed.WatermarkNumber;
        if (MayHaveMissed(Position)) yield break;
        var wanted = page.Changes.Where(changed => IsWanted(changed.Key)).ToArray();
        var started = 0;
        foreach (var (i, change) in wanted.Index())
        {
            for (; started < Math.Min(wanted.Length, i + _readAhead); started++)
                _context.Reads.Prefetch(wanted[started].Key, wanted[started].Change, _staleUpTo);
            var entry = await _context.Reads.ReadAsync(change.Key, change.Change, _staleUpTo, cancellation);
            // The lock on a new key is no deletion, but it can hide one that only the others have erased (rule R119).
            var isErased = entry is { IsBlank: true } && entry.FollowsErased(_context.Replica.ReadLocal(change.Key));
            if (entry is { IsBlank: true }) entry = null;
            _readAhead = entry?.Bytes > SmallEntry ? ReadAhead : Math.Min(_readAhead + 1, MaxReadAhead);
            if (entry is null && MayHaveMissed(change.Change - 1, isErased)) yield break;
            if (entry is not null && await ClearBeforeAsync(entry.Epoch, cancellation) is { } before)
                yield return before;
            foreach (var revision in RevisionsOf(change.Key, entry, _token.After)) yield return revision;
            Advance(change.Change);
            if (entry is not null && MustDeliver(change.Key, entry)) yield return NewEvent(change.Key, entry);
        }
        Advance(page.End);
    }

    /// <summary>Whether a tombstone stored after this change number has been erased since.</summary>
    private bool MayHaveMissed(long change, bool isErasedElsewhere = false)
    {
        if (_context.Store.ErasedUpTo <= change && !isErasedElsewhere) return false;
        _resync = "The watch was too far behind: deletions that it had not delivered yet have been erased.";
        return true;
    }

    /// <summary>No clear concerns the keys of an application (rule R61).</summary>
    private bool IsOfApplication => Applications.Contain(_prefix);

    /// <summary>System keys are hidden (rule R51), except from the application that they belong to.</summary>
    private bool IsWanted(Key key) =>
        (IsOfApplication || !key.IsSystem) && key.Text.StartsWith(_prefix, StringComparison.Ordinal);

    /// <summary>Whether the entry must be delivered. An entry from before the delivered clear must not.</summary>
    private bool MustDeliver(Key key, Entry entry) =>
        _trail is null && entry.Epoch >= ClearEpochs.Of(key, _token.Epoch) && _delivered.TryAdd(key, entry.Revision);

    /// <summary>
    /// The events of an entry in a watch of histories. Their tokens have not passed the key, so a watch that resumes
    /// between them reads it again (rule R139).
    /// </summary>
    /// <param name="after">The key of the snapshot before this one.</param>
    private IEnumerable<WatchEvent> RevisionsOf(Key key, Entry? entry, string? after)
    {
        if (_trail is null || entry is null || entry.Epoch < ClearEpochs.Of(key, _token.Epoch)) return [];
        var history = HistoryRules.Visible(entry, Cluster.Policies.Last.RuleOf(key), Cluster.StoreTime.Median.Earliest);
        return history is null ? [] : _trail.EventsOf(key, entry, history).Select(WithToken);

        WatchEvent WithToken(WatchEvent revision) => revision with { Token = NextToken(_token with { After = after }) };
    }

    private RevisionTrail TrailFromNow() => new(new(Cluster.StoreTime.Median.Earliest, []));

    /// <summary>Everything up to this change number has been delivered.</summary>
    private void Advance(long change)
    {
        var positions = _token.Positions;
        if (change > positions[Cluster.Self]) positions = positions.With(Cluster.Self, change);
        if (_context.Feed.ReachedBy(change, _watermarksAfter) is { } peers) positions = positions.Merge(peers);
        if (!ReferenceEquals(positions, _token.Positions)) _token = _token with { Positions = positions };
    }

    /// <summary>Everything that the peer has stored up to this change number has been delivered.</summary>
    private void Advance(IReplicaLink peer, long change)
    {
        if (change > _token.Positions[peer.Node])
            _token = _token with { Positions = _token.Positions.With(peer.Node, change) };
    }

    /// <returns>The clear to deliver before an entry of this clear epoch; null when it was delivered.</returns>
    private async ValueTask<WatchEvent?> ClearBeforeAsync(long epoch, CancellationToken cancellation)
    {
        if (epoch <= _token.Epoch || IsOfApplication) return null;
        while (!await Majority.InstallAsync(Cluster, epoch)) await PauseAsync(cancellation);
        _token = _token with { Epoch = epoch };
        return NewEvent(WatchKind.Clear, epoch);
    }

    private WatchEvent NewEvent(Key key, Entry entry)
    {
        var kind = entry switch
        {
            { IsTombstone: false } => WatchKind.Put,
            { IsExpiry: true } => WatchKind.Expire,
            _ => WatchKind.Delete,
        };
        DateTimeOffset? expires =
            entry.ExpiresAt == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(entry.ExpiresAt);
        return NewEvent(kind, entry.Revision) with { Key = key, Value = entry.Value, ExpiresAt = expires };
    }

    private WatchEvent NewEvent(WatchKind kind, long revision = 0, string? reason = null) =>
        new(kind, NextToken(_token), Revision: revision, Reason: reason);

    private string NextToken(WatchToken token)
    {
        _lastEventAt = Cluster.Clock.Now;
        return (token.Trail == _trail?.Position ? token : token with { Trail = _trail?.Position }).Encode();
    }

    private Task PauseAsync(CancellationToken cancellation) =>
        Task.Delay(TimeSpan.FromMilliseconds(RetryPause), Cluster.Time, cancellation);
}

/// <summary>What the watchers of a node share.</summary>
internal sealed record WatchContext(
    Replica Replica, ClusterContext Cluster, ChangeFeed Feed, PeerFeeds Peers, CoalescedReads Reads, KeyLister Lister)
{
    public IAcceptorStore Store => Replica.Store;

    /// <summary>Pages of snapshots that are being read. Each may hold a large entry until a peer confirms it.</summary>
    public SemaphoreSlim Pages { get; } = new(32);
}

/// <summary>
/// The revisions that one watcher has delivered, for the last keys: suppresses most duplicates. After a key is
/// dropped, first in, first out, a revision may be delivered again, which clients must expect anyway.
/// </summary>
internal sealed class DeliveredRevisions
{
    private const int Capacity = 256;

    private readonly Dictionary<Key, long> _revisions = [];
    private readonly Queue<Key> _order = new();

    /// <returns>False when this revision, or a later one, was delivered before.</returns>
    public bool TryAdd(Key key, long revision)
    {
        if (_revisions.TryGetValue(key, out var delivered))
        {
            if (delivered >= revision) return false;
        }
        else
        {
            _order.Enqueue(key);
            if (_order.Count > Capacity) _revisions.Remove(_order.Dequeue());
        }
        _revisions[key] = revision;
        return true;
    }

    public void Clear()
    {
        _revisions.Clear();
        _order.Clear();
    }
}
