using System.Runtime.CompilerServices;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// One watch. It has a position in the feed instead of a queue, so its memory does not grow with a slow client.
/// docs/internals/protocol/watches.md explains why no change is skipped.
/// </summary>
internal sealed class Watcher
{
    private readonly WatchContext _context;
    private readonly WatchCursor _cursor;
    private readonly FeedFollower _feed;
    private readonly PeerFollower _peers;
    private readonly WatchSnapshot _snapshot;
    private readonly int _heartbeat;
    private readonly bool _isNew;

    /// <param name="resync">Why the changes since then cannot be delivered; null when they can.</param>
    public Watcher(WatchContext context, Subscription subscription, WatchQuery query, WatchToken start, string? resync)
    {
        _context = context;
        _cursor = new(context, subscription, query, start) { ResyncReason = resync };
        _feed = new(context, _cursor);
        _peers = new(context, _cursor, _feed);
        _snapshot = new(context, _cursor, _feed);
        _heartbeat = query.Heartbeat ?? context.Clock.Timing.Heartbeat;
        _isNew = query.Token is null;
    }

    public async IAsyncEnumerable<WatchEvent> RunAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        if (_isNew) await _peers.SkipToNewestAsync(cancellation);
        if (_isNew && _cursor.Token.After is null)
        {
            await _feed.SettleStoredAsync(cancellation);
            yield return _cursor.NewEvent(WatchKind.Ready);
        }
        while (true)
        {
            if (_cursor.ResyncReason is { } reason)
            {
                yield return _cursor.Resync(reason);
                await _peers.SkipToNewestAsync(cancellation);
            }
            if (_cursor.Token.After is not null)
            {
                await foreach (var existing in _snapshot.RunAsync(cancellation)) yield return existing;
                if (_cursor.ResyncReason is not null) continue;
                yield return _cursor.NewEvent(WatchKind.Synced);
            }
            await foreach (var change in FollowAsync(cancellation)) yield return change;
        }
    }

    /// <summary>Delivers the changes after the position, until a resync is needed.</summary>
    private async IAsyncEnumerable<WatchEvent> FollowAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        while (_cursor.ResyncReason is null)
        {
            var rest = _heartbeat - (_context.Clock.Now - _cursor.LastEventAt);
            if (rest <= 0) yield return _cursor.NewEvent(WatchKind.Idle);
            else await foreach (var change in NextWithin(rest)) yield return change;
        }

        IAsyncEnumerable<WatchEvent> NextWithin(long milliseconds) => _context.Peers.Needed is [_, ..] peers
            ? _peers.NextAsync(peers, cancellation)
            : _feed.NextAsync(TimeSpan.FromMilliseconds(milliseconds), cancellation);
    }
}
