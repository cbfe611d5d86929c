using System.Runtime.CompilerServices;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>Delivers the peers' changes to one watch, while this node's disk is full (rule R142).</summary>
internal sealed class PeerFollower(WatchContext context, WatchCursor cursor, FeedFollower feed)
{
    /// <summary>The rate at which a node's idle watchers poll the peers. It determines each one's pause.</summary>
    private const int WatchersPerMillisecond = 4;

    private bool _mayRest;

    /// <summary>
    /// Moves a new watch to the latest change of each peer. Catch-up positions do not advance on a full disk, so the
    /// watch would otherwise replay all changes since the disk filled up.
    /// </summary>
    public async Task SkipToNewestAsync(CancellationToken cancellation)
    {
        foreach (var peer in context.Peers.Needed)
        {
            var newest = (peer.Status?.LastChange ?? 0) - FeedFollower.Newest;
            var since = Math.Max(cursor.Token.Positions[peer.Node], newest);
            if (await context.Peers.ReadAsync(peer, since, cursor.Token.ConfigurationEpoch) is not { } page) continue;
            foreach (var chunk in WantedIn(page).Chunk(FeedFollower.ReadAhead))
                await WaitForTicketAsync(page, chunk, cancellation);
            cursor.Advance(peer, page.End);
        }
    }

    /// <summary>Delivers the next changes of each peer and of this replica.</summary>
    public async IAsyncEnumerable<WatchEvent> NextAsync(
        IReplicaLink[] peers, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (cursor.Token.ConfigurationEpoch != context.Replicas.Terms.ConfigurationEpoch)
        {
            cursor.Token = cursor.Token with { ConfigurationEpoch = context.Replicas.Terms.ConfigurationEpoch };
            cursor.ResyncReason = "The voters of the cluster have changed while the disk of this node was full.";
            yield break;
        }
        var pages = peers.Select(peer => context.Peers.Poll(peer, cursor.Token)).OfType<PeerPage>().ToArray();
        foreach (var page in pages.TakeWhile(_ => cursor.ResyncReason is null))
            await foreach (var change in DeliverAsync(page, cancellation))
                yield return change;
        if (cursor.ResyncReason is not null) yield break;
        await foreach (var change in feed.NextAsync(TimeSpan.Zero, cancellation)) yield return change;
        if (pages.Any(page => page.Changes.Count == Limits.PageKeys)) _mayRest = false;
        if (pages.Length == 0) await PauseAsync(cancellation);
    }

    /// <summary>
    /// Pauses between polls, for longer the more watchers there are. Every other pause is short, so that the page that
    /// was just requested is still cached at the next poll.
    /// </summary>
    private Task PauseAsync(CancellationToken cancellation)
    {
        var rest = _mayRest ? context.Feed.Watchers / WatchersPerMillisecond : 0;
        _mayRest = !_mayRest;
        var pause = TimeSpan.FromMilliseconds(Math.Max(PeerFeeds.Pause, rest));
        return Task.Delay(pause, context.Clock.Time, cancellation);
    }

    /// <summary>
    /// Delivers changes from a peer's page. A peer does not report which tombstones it has erased, but this replica has
    /// stored each of them (rule R28). So wherever one may be missing, the local changes are delivered first.
    /// </summary>
    private async IAsyncEnumerable<WatchEvent> DeliverAsync(
        PeerPage page, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var own in feed.UpToAsync(page.OwnChange, cancellation)) yield return own;
        if (cursor.ResyncReason is not null) yield break;
        // All peers report the same keys. Taking only a few from each lets the watch recognize duplicates while it
        // still remembers them.
        var wanted = WantedIn(page).Take(FeedFollower.MaxReadAhead).ToArray();
        foreach (var chunk in wanted.Chunk(FeedFollower.ReadAhead))
        {
            var ticket = await WaitForTicketAsync(page, chunk, cancellation);
            foreach (var changed in chunk) context.Reads.Prefetch(changed.Key, 0, ticket);
            foreach (var (change, key, _, _) in chunk)
            {
                if (await context.ReadAsync(key, 0, ticket, cancellation) is not { IsBlank: false } entry)
                {
                    await foreach (var own in feed.UpToAsync(context.Store.LastChange, cancellation)) yield return own;
                    if (cursor.ResyncReason is not null) yield break;
                    continue;
                }
                if (await cursor.ClearBeforeAsync(entry.Epoch, cancellation) is { } clear) yield return clear;
                foreach (var revision in cursor.RevisionsOf(key, entry, after: null)) yield return revision;
                cursor.Advance(page.Peer, change);
                if (cursor.MustDeliver(key, entry)) yield return cursor.NewEvent(key, entry);
            }
        }
        cursor.Advance(page.Peer, wanted.Length < FeedFollower.MaxReadAhead ? page.End : wanted[^1].Change);
    }

    private IEnumerable<ChangedKey> WantedIn(PeerPage page) => page.Changes.Where(changed =>
        changed.Change > cursor.Token.Positions[page.Peer.Node] && !changed.Accepted.IsNone
        && cursor.Interest.Covers(changed.Key));

    /// <returns>The read ticket after which reads of these keys reflect the changes.</returns>
    private async Task<long> WaitForTicketAsync(PeerPage page, ChangedKey[] changes, CancellationToken cancellation)
    {
        var tickets = Task.WhenAll(changes.Select(changed => context.Peers.WaitForTicketAsync(page, changed)));
        return Math.Max(cursor.StaleUpTo, (await tickets.WaitAsync(cancellation)).Max());
    }
}
