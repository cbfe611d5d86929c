namespace OrleansKv.Engine;

/// <summary>Reads and purges the histories of keys.</summary>
public static class Histories
{
    internal static readonly Refusal NotKept = new Refusal.Invalid("This store keeps no histories.");

    internal static readonly Refusal NoAnswer =
        new Refusal.Unavailable("No majority of the replicas answered in time.");

    /// <summary>Keys that one step of a purge looks at: few enough to end before a client gives up.</summary>
    private const int PurgePage = 256;

    /// <summary>Keys that are purged at a time; each may have 1 MiB.</summary>
    private const int Parallel = 32;

    /// <summary>Whether each change of the key must be a revision of its own. In doubt, it must.</summary>
    public static bool MayKeepHistory(this StoreEngine engine, Caller caller, Key key) =>
        engine.Store.Histories?.MayCover(StoreEngine.Stored(caller, key)) is true;

    /// <summary>The kept revisions of a key, read linearizably. A key without a policy has its current one.</summary>
    public static async ValueTask<Result<KeyHistory>> GetHistoryAsync(
        this StoreEngine engine, Caller caller, Key key, CancellationToken cancellation)
    {
        if ((caller.Lacks(Role.Read, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return refusal;
        if (engine.Store.Histories is not { } store) return NotKept;
        return await store.ReadAsync(StoreEngine.Stored(caller, key), cancellation) is { } history ? history : NoAnswer;
    }

    /// <summary>One page of the keys that have a value or a history. It ends early when it is large.</summary>
    /// <param name="query">Ascending, and in the default mode.</param>
    public static async ValueTask<Result<HistoryPage>> ListHistoriesAsync(
        this StoreEngine engine, Caller caller, ListQuery query, CancellationToken cancellation)
    {
        if (StoreEngine.RefusalOfPrefix(caller, query.Prefix) is { } refusal) return refusal;
        if (query.Problem is { } problem) return new Refusal.Invalid(problem);
        if (query is not { Descending: false, Mode: ListMode.Keys })
            return new Refusal.Invalid("Histories are listed in ascending order only.");
        if (query.After is not null && !Key.TryCreateExisting(query.After, out _, out _))
            return new Refusal.Invalid("The cursor is not valid: send the one from the previous answer.");
        if (engine.Store.Histories is not { } store) return NotKept;
        if (caller.Reservation?.TryList() == false) return new Refusal.Overloaded();
        ApplicationRange? range = caller.Application is { } name ? new(name) : null;
        if (await store.ListAsync(range?.Stored(query) ?? query, cancellation) is not { } page) return NoAnswer;
        return range?.Plain(page) ?? page;
    }

    /// <summary>Removes all revisions of a key before its current one, which stays as it is.</summary>
    /// <returns>Whether it had any. After a refusal as unavailable, they may or may not be gone: retry.</returns>
    public static async ValueTask<Result<bool>> PurgeHistoryAsync(
        this StoreEngine engine, Caller caller, Key key, CancellationToken cancellation)
    {
        if ((caller.Lacks(Role.Admin, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return refusal;
        if (engine.Store.Histories is not { } store) return NotKept;
        engine.Audit.Record(caller, "purge the history of" + AuditLog.Describe(caller, "key", key.Text));
        return await store.PurgeAsync(StoreEngine.Stored(caller, key), cancellation) is { } had ? had : NoAnswer;
    }

    /// <summary>
    /// One step of purging the keys with a prefix. Any node can take the next step, or retry this one.
    /// </summary>
    /// <param name="cursor">From the previous step; null for the first.</param>
    /// <returns>How many keys had earlier revisions, and the cursor of the next step; null after the last.</returns>
    public static async ValueTask<Result<(int Purged, string? Cursor)>> PurgeHistoriesAsync(
        this StoreEngine engine, Caller caller, string prefix, string? cursor, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Admin, prefix) is { } forbidden) return forbidden;
        var listed = await engine.ListHistoriesAsync(caller, new(prefix, cursor, PurgePage), cancellation);
        if (listed.Refusal is { } refusal) return refusal;
        var action = "purge the histories of" + AuditLog.Describe(caller, "prefix", prefix);
        engine.Audit.Record(caller, action, comesInRuns: cursor is not null);
        var (store, purged) = (engine.Store.Histories!, 0);
        foreach (var chunk in listed.Value.Keys.Where(one => one.History.HasStoredPast).Chunk(Parallel))
        {
            var results = await Task.WhenAll(
                chunk.Select(one => store.PurgeAsync(StoreEngine.Stored(caller, one.Key), cancellation)));
            if (results.Contains(null)) return NoAnswer;
            purged += results.Count(had => had is true);
        }
        return (purged, listed.Value.Cursor);
    }
}
