using System.Runtime.CompilerServices;
using OrleansKv.Consensus;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Reads;

namespace OrleansKv.Replication.Watching;

/// <summary>Delivers the existing keys to one watch.</summary>
internal sealed class WatchSnapshot(WatchContext context, WatchCursor cursor, FeedFollower feed)
{
    private const int SnapshotPage = 100;

    /// <summary>
    /// Bytes of entries in one page of a snapshot. Each watcher holds a page of its own; large entries are read once
    /// for all.
    /// </summary>
    private const int SnapshotBytes = 64 * 1024;

    /// <summary>Milliseconds between the reads of a locked key.</summary>
    private const int ReleasePause = 10;

    /// <summary>
    /// Delivers every key with the prefix, starting after the token's last key. Changes are delivered between pages,
    /// because a snapshot may take longer than tombstones are kept.
    /// </summary>
    public async IAsyncEnumerable<WatchEvent> RunAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        if (cursor.Token.After!.Length == 0) await feed.SettleStoredAsync(cancellation);
        var after = cursor.Token.After.Length == 0 ? null : cursor.Token.After;
        var rest = KeySelection.Of(new(cursor.Interest.Prefix, after, SnapshotPage));
        while (true)
        {
            var page = await NextPageAsync(rest, cancellation).WaitAsync(cancellation);
            if (page is null)
            {
                await context.PauseAsync(cancellation);
                continue;
            }
            foreach (var chunk in page.Keys.Chunk(FeedFollower.ReadAhead))
            {
                var ticket = context.Reads.Ticket;
                foreach (var open in chunk.Where(key => key.Chosen is null))
                    context.Reads.Prefetch(open.Key, 0, ticket);
                foreach (var candidate in chunk)
                {
                    var key = candidate.Key;
                    var entry = candidate.Chosen ?? await context.ReadAsync(key, 0, ticket, cancellation);
                    if (entry is { Lock: not null }) entry = await CaughtUpAsync(key, entry, cancellation);
                    if (entry is not null && (entry.IsTombstone || context.StoreTime.IsDue(entry)))
                        entry = null;

                    // The clear event's token must not be past the key yet, or a resumed watch would skip the key.
                    if (entry is not null && await cursor.ClearBeforeAsync(entry.Epoch, cancellation) is { } clear)
                        yield return clear;
                    var done = cursor.Token.After;
                    cursor.Token = cursor.Token with { After = key.Text };
                    if (entry is null) continue;
                    foreach (var revision in cursor.RevisionsOf(key, entry, done)) yield return revision;
                    if (cursor.MustDeliver(key, entry)) yield return cursor.NewEvent(key, entry);
                }
            }
            if (page.Rest is not { } more) break;
            rest = more;
            // Deliver only one page of changes, so that even a client that is slower than the writes finishes its
            // snapshot.
            await foreach (var change in feed.NextAsync(TimeSpan.Zero, cancellation)) yield return change;
            if (cursor.ResyncReason is not null) yield break;
        }
        cursor.Token = cursor.Token with { After = null };
    }

    /// <summary>
    /// Returns the entry of a locked key for the snapshot. If the transaction has committed a write, this waits for the
    /// lock's release, since a snapshot includes every acknowledged write. Taking the write from the commit record
    /// instead could deliver it before an older entry that the feed still has.
    /// </summary>
    private async Task<Entry?> CaughtUpAsync(Key key, Entry locked, CancellationToken cancellation)
    {
        ProvenEntry? visible;
        while ((visible = await context.Locks.VisibleAsync(
            key, locked, context.Clock.Deadline, async () => new(await ReadAsync()))) is null)
            await context.PauseAsync(cancellation);
        if (visible.Entry?.Revision == locked.Revision) return locked;
        while (true)
        {
            var entry = await ReadAsync();
            if (entry?.Lock != locked.Lock) return entry;
            await Task.Delay(TimeSpan.FromMilliseconds(ReleasePause), context.Clock.Time, cancellation);
        }

        ValueTask<Entry?> ReadAsync() => context.ReadAsync(key, 0, context.Reads.Ticket, cancellation);
    }

    private async Task<CandidatePage?> NextPageAsync(KeySelection keys, CancellationToken cancellation)
    {
        await context.Pages.WaitAsync(CancellationToken.None); // the caller does not wait once it is canceled
        try
        {
            return cancellation.IsCancellationRequested ? null : await ReadPageAsync(keys);
        }
        finally
        {
            context.Pages.Release();
        }
    }

    private async Task<CandidatePage?> ReadPageAsync(KeySelection keys)
    {
        if (await context.Lister.Pages.ReadAsync(keys, SnapshotPage, SnapshotBytes) is not { } page) return null;
        cursor.StaleUpTo = context.Reads.Ticket;
        var kept = page.Keys
            .Select(key => key.Chosen?.Bytes > FeedFollower.SmallEntry ? key with { Chosen = null } : key);
        return page with { Keys = [.. kept] };
    }
}
