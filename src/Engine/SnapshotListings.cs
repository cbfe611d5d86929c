using OrleansKv.Backups;

namespace OrleansKv.Engine;

/// <summary>Listings and counts with <see cref="Consistency.Snapshot"/>.</summary>
internal static class SnapshotListings
{
    private static readonly Refusal BadCursor = new Refusal.Invalid(
        "The cursor is not valid: send the one from the previous page of the snapshot, with the same range and order.");

    /// <summary>Reads or counts one page, and decodes its keys.</summary>
    public static async ValueTask<Result<ListResult>> ListSnapshotAsync(
        this StoreEngine engine, Caller caller, ListQuery query, CancellationToken cancellation)
    {
        var read = await ReadAsync(engine, caller, query, cancellation);
        if (read.Refusal is Refusal.Unavailable unavailable) return new ListResult([], null, unavailable.Message);
        if (read.Refusal is { } refusal) return refusal;
        var keys = read.Value.Records.Decode().Where(entry => !entry.IsDeleted).Select(entry => new ListedKey(
            caller.Application is null ? entry.Key : Applications.Plain(entry.Key),
            new(entry.Value, entry.Revision, UnixTimeOrNull(entry.ExpiresAt))));
        return new ListResult([.. keys], read.Value.End.Cursor) { Count = read.Value.Count };

        static DateTimeOffset? UnixTimeOrNull(long at) => at == 0 ? null : DateTimeOffset.FromUnixTimeMilliseconds(at);
    }

    /// <summary>Reads one page as backup records without histories, which usually need no decoding.</summary>
    public static async ValueTask<Result<SnapshotPage.Read>> ListSnapshotRecordsAsync(
        this StoreEngine engine, Caller caller, ListQuery query, CancellationToken cancellation)
    {
        var read = await ReadAsync(engine, caller, query, cancellation);
        if (read.Refusal is { } refusal) return refusal;
        var page = read.Value.AsSeenBy(caller, withHistories: false);
        return caller.TryTake(page.Records.Bytes) ? page : new Refusal.Overloaded();
    }

    /// <summary>
    /// Reads a page of stored keys. The permission is checked for every page, and the cursor can only narrow the range,
    /// so a cursor grants nothing.
    /// </summary>
    private static async ValueTask<Result<SnapshotPage.Read>> ReadAsync(
        StoreEngine engine, Caller caller, ListQuery query, CancellationToken cancellation)
    {
        if (StoreEngine.RefusalOfPrefix(caller, query.Prefix) is { } refusal) return refusal;
        if (engine.Store.SnapshotListings is not { } store) return new Refusal.NoSnapshot("This store has none.");
        var range = query with { After = null };
        if (caller.Application is { } name) range = new ApplicationRange(name).Stored(range);

        // The wait for a snapshot uses no listing permit, or it would keep ordinary listings waiting too.
        var (cursor, problem) = query.After is { } text
            ? (ListingCursor.Parse(text, range), null)
            : await store.BeginAsync(range, SnapshotPages.ReaderOf(caller), cancellation);
        if (cursor is null) return problem is null ? BadCursor : new Refusal.Unavailable(problem);
        if (!await caller.TryListAsync(query.Limit, cancellation)) return new Refusal.Overloaded();
        return SnapshotPages.ResultOf(await store.ReadAsync(range, cursor, cancellation));
    }
}
