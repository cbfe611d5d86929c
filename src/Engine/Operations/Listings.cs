namespace OrleansKv.Engine;

/// <summary>
/// Engine operations that scan keys: listing values and applications, finding the highest revision, and raising the
/// lower bound for revisions.
/// </summary>
/// <remarks><c>bytesOf</c> returns the memory that a value takes in the response.</remarks>
internal static class Listings
{
    private const string NoFloor =
        "The highest revision is not known yet: this node reaches no majority, is catching up, or the replicas are "
        + "still reading their keys after a start or a clear. Try again later.";

    /// <summary>
    /// Lists one page of keys with their values, and reserves memory for sending them. It ends early when it is large
    /// or the store stops answering: the cursor says where to continue.
    /// </summary>
    public static async ValueTask<Result<ListResult>> ListValuesAsync(
        this StoreEngine engine, Caller caller, ListQuery query, Func<Value, long> bytesOf,
        CancellationToken cancellation)
    {
        if (query.IsSnapshot)
        {
            // The store fills such a page itself, because only the store can make a cursor for it.
            var page = await engine.ListAsync(caller, query, cancellation);
            return page.Refusal is not null || caller.TryTake(page.Value.Keys.Sum(key => bytesOf(key.Entry.Value)))
                ? page
                : new Refusal.Overloaded();
        }
        var keys = new List<ListedKey>();
        var (after, bytes) = (query.After, 0L);
        while (true)
        {
            var rest = query with { After = after, Limit = query.Limit - keys.Count };
            var listed = await engine.ListAsync(caller, rest, cancellation);
            if (listed is not { Refusal: null, Value: { Error: null } part })
                return keys.Count > 0 ? new ListResult(keys, after) : listed;
            var (before, reserved) = (keys.Count, 0L);
            foreach (var found in part.Keys.TakeWhile(_ => bytes < Limits.PageBytes))
            {
                keys.Add(found);
                (bytes, reserved) = (bytes + found.Entry.Value.Bytes.Length, reserved + bytesOf(found.Entry.Value));
            }
            if (!caller.TryTake(reserved)) return new Refusal.Overloaded();
            after = keys.Count - before < part.Keys.Count ? keys[^1].Key.Text : part.Cursor;
            if (after is null || keys.Count >= query.Limit || bytes >= Limits.PageBytes)
                return new ListResult(keys, after);
        }
    }

    /// <summary>Lists the applications that have keys, at the cost of one short listing for each.</summary>
    public static async ValueTask<Result<List<string>>> ApplicationsAsync(
        this StoreEngine engine, Caller caller, CancellationToken cancellation)
    {
        if ((caller with { Application = null }).Lacks(Role.Read, "") is { } refusal) return refusal;
        var names = new List<string>();
        string? after = null;
        do
        {
            var page = await engine.Store.ListAsync(new(Applications.Prefix, after, 1), cancellation);
            if (page.Error is not null) return new Refusal.Unavailable("No majority of the replicas answered in time.");
            after = page.Cursor;
            if (page.Keys is not [var first] || Applications.NameOf(first.Key) is not { } found) continue;
            names.Add(found);
            after = $"{Applications.Prefix}{found}0"; // '0' follows '/'
        }
        while (after is not null);
        return names;
    }

    /// <inheritdoc cref="INodeStore.RaiseFloorAsync" path="/summary"/>
    /// <remarks>
    /// A replica's lower bound for revisions applies to all its keys, so the caller must be an admin of all of them.
    /// </remarks>
    public static async ValueTask<Result<FloorStep>> RaiseFloorAsync(
        this StoreEngine engine, Caller caller, long floor, string? cursor, CancellationToken cancellation,
        string prefix = "")
    {
        if ((caller with { Application = null }).Lacks(Role.Admin, "") is { } refusal) return refusal;
        if (StoreEngine.RefusalOfPrefix(caller, prefix) is { } noPrefix) return noPrefix;
        engine.Audit.Record(caller, "raise the revision floor", comesInRuns: true);
        var range = caller.Application is { } name ? Applications.PrefixOf(name) : "";
        if (cursor is not null
            && !(cursor.StartsWith(range, StringComparison.Ordinal) && Key.TryCreateAny(cursor, out _, out _)))
            return new Refusal.Invalid("The cursor is not valid: send the one from the previous answer.");
        if (!await caller.TryListAsync(Limits.PageKeys, cancellation)) return new Refusal.Overloaded();
        if (caller.Application is not null)
            prefix = new ApplicationRange(caller.Application).Stored(new ListQuery(prefix, null, 1)).Prefix;
        var step = await engine.Store.RaiseFloorAsync(floor, prefix, cursor, cancellation);
        return step.Error is { } error ? new Refusal.Unavailable(error) : step;
    }

    /// <inheritdoc cref="INodeStore.HighestRevisionAsync" path="/summary"/>
    public static async ValueTask<Result<long>> HighestRevisionAsync(
        this StoreEngine engine, Caller caller, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Read) is { } refusal) return refusal;
        if (!await caller.TryListAsync(Limits.PageKeys, cancellation)) return new Refusal.Overloaded();
        return await engine.Store.HighestRevisionAsync(cancellation) is { } revision
            ? revision
            : new Refusal.Unavailable(NoFloor);
    }
}
