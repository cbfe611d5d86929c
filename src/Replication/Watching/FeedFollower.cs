using System.Runtime.CompilerServices;

namespace OrleansKv.Replication.Watching;

/// <summary>Delivers the changes of this node's replica to one watch.</summary>
internal sealed class FeedFollower(WatchContext context, WatchCursor cursor)
{
    /// <summary>
    /// The initial number of keys that are read ahead of the next event, which also applies after a large entry.
    /// </summary>
    public const int ReadAhead = 16;

    /// <summary>
    /// The most reads started ahead while entries are small. Each read is a round trip, so this bounds the rate of
    /// events; large entries would be evicted before they are delivered.
    /// </summary>
    public const int MaxReadAhead = 64;
    public const int SmallEntry = 16 * 1024;

    /// <summary>
    /// How many of a replica's latest changes a new watch takes to be in flight, and settles without further evidence.
    /// </summary>
    public const int Newest = 512;

    private int _readAhead = ReadAhead;

    /// <summary>
    /// Waits until each of this replica's entries is chosen, or can no longer be. Otherwise a client that reads
    /// after the Ready event could see a key's old entry, and never receive the new one. A snapshot, which lists the
    /// keys of any majority, could also miss a new key that only this replica has accepted so far.
    /// </summary>
    public async Task SettleStoredAsync(CancellationToken cancellation)
    {
        var since = Math.Max(0, cursor.Position - Newest);
        await foreach (var older in context.Undecided.UpToAsync(since, context.Feed, cursor.Interest, cancellation))
            await SettleAsync(older, cancellation);
        var newest = await context.Feed.BetweenAsync(since, cursor.Position, cursor.Interest, cancellation);
        await SettleAsync(newest, cancellation);
    }

    private async Task SettleAsync(List<Changed> changes, CancellationToken cancellation)
    {
        foreach (var chunk in changes.Chunk(ReadAhead))
        {
            foreach (var (change, key) in chunk) context.Reads.Prefetch(key, change, -1);
            foreach (var (change, key) in chunk)
            {
                var entry = await context.ReadAsync(key, change, -1, cancellation);
                // The watch begins after this revision, unless a snapshot has yet to deliver it.
                if (entry is not null && cursor.Token.After is null) cursor.Skip(key, entry.Revision);
            }
        }
    }

    /// <summary>Delivers the changes of this replica up to a number, or finds that a resync is needed.</summary>
    public async IAsyncEnumerable<WatchEvent> UpToAsync(
        long change, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var wait = 0; cursor.Position < change && cursor.ResyncReason is null; wait = PeerFeeds.Pause)
            await foreach (var own in NextAsync(TimeSpan.FromMilliseconds(wait), cancellation))
                yield return own;
    }

    /// <summary>Delivers the next page of changes after the position, or finds that a resync is needed.</summary>
    /// <param name="patience">How long to wait for a change.</param>
    public async IAsyncEnumerable<WatchEvent> NextAsync(
        TimeSpan patience, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var epoch = context.Store.State.Epoch;
        if (await cursor.ClearBeforeAsync(epoch, cancellation) is { } clear) yield return clear;
        // Record that the watch has caught up before it sleeps, or it could not use the watermarks taken meanwhile.
        if (cursor.IsBehind) patience = TimeSpan.Zero;
        var page = await context.Feed.NextAsync(cursor.Subscription, cursor.Position, epoch, patience, cancellation);
        cursor.NotePage(page.IsRecent);
        if (page.Start > cursor.Position) cursor.Advance(page.Start);

        // An erased tombstone is missing from the page, so the client would never learn of that deletion. The check
        // follows the read, because the erasure may happen during it (rule R154).
        if (MayHaveMissed(cursor.Position)) yield break;
        var wanted = page.Changes;
        var started = 0;
        foreach (var (i, change) in wanted.Index())
        {
            for (; started < Math.Min(wanted.Count, i + _readAhead); started++)
                context.Reads.Prefetch(wanted[started].Key, wanted[started].Change, cursor.StaleUpTo);
            var entry = await context.ReadAsync(change.Key, change.Change, cursor.StaleUpTo, cancellation);
            // A lock on a new key is not a deletion, but can hide a tombstone that only the peers have erased (R119).
            var isErased = entry is { IsBlank: true }
                && context.Replica.ReadLocal(change.Key)?.MayBeErasedBefore(entry) is true;
            if (entry is { IsBlank: true }) entry = null;
            _readAhead = entry?.Bytes > SmallEntry ? ReadAhead : Math.Min(_readAhead + 1, MaxReadAhead);
            if (entry is null && MayHaveMissed(change.Change - 1, isErased)) yield break;
            if (entry is not null && await cursor.ClearBeforeAsync(entry.Epoch, cancellation) is { } before)
                yield return before;
            foreach (var revision in cursor.RevisionsOf(change.Key, entry, cursor.Token.After)) yield return revision;
            cursor.Advance(change.Change);
            if (entry is not null && cursor.MustDeliver(change.Key, entry))
                yield return cursor.NewEvent(change.Key, entry);
        }
        cursor.Advance(page.End);
    }

    /// <summary>Whether a tombstone stored after this change number has been erased since.</summary>
    private bool MayHaveMissed(long change, bool isErasedElsewhere = false)
    {
        if (context.Store.ErasedUpTo <= change && !isErasedElsewhere) return false;
        cursor.ResyncReason = "The watch was too far behind: deletions that it had not delivered yet have been erased.";
        return true;
    }
}
