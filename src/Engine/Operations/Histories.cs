namespace OrleansKv.Engine;

internal static class Histories
{
    internal static readonly Refusal NotKept = new Refusal.Invalid("This store keeps no histories.");

    internal static readonly Refusal NoAnswer =
        new Refusal.Unavailable("No majority of the replicas answered in time.");

    /// <summary>The keys examined per purge step: few enough to finish before a client times out.</summary>
    private const int PurgePage = 256;

    /// <summary>How many keys are purged concurrently. Each may take 1 MiB of memory.</summary>
    private const int Parallel = 32;

    /// <summary>
    /// Whether a history policy may cover the key, so that each change needs its own revision. True if in doubt.
    /// </summary>
    public static bool MayKeepHistory(this StoreEngine engine, Caller caller, Key key) =>
        engine.Store.Histories?.MayCover(StoreEngine.Stored(caller, key)) is true;

    /// <summary>Reads a key's retained revisions linearizably; without a policy, only the current one.</summary>
    public static async ValueTask<Result<KeyHistory>> GetHistoryAsync(
        this StoreEngine engine, Caller caller, Key key, CancellationToken cancellation)
    {
        if ((caller.Lacks(Role.Read, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return refusal;
        if (engine.Store.Histories is not { } store) return NotKept;
        return await store.ReadAsync(StoreEngine.Stored(caller, key), cancellation) is { } history ? history : NoAnswer;
    }

    /// <summary>Lists one page of the keys that have a value or a history. A large page ends early.</summary>
    /// <param name="query">The range to list. It must be ascending, and in the default mode.</param>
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
        if (!await caller.TryListAsync(query.Limit, cancellation)) return new Refusal.Overloaded();
        ApplicationRange? range = caller.Application is { } name ? new(name) : null;
        if (await store.ListAsync(range?.Stored(query) ?? query, cancellation) is not { } page) return NoAnswer;
        return range?.Plain(page) ?? page;
    }

    /// <summary>Removes all revisions of a key before its current one, which stays as it is.</summary>
    /// <returns>What was purged. After an Unavailable refusal, the revisions may or may not be gone: retry.</returns>
    public static async ValueTask<Result<Purged>> PurgeHistoryAsync(
        this StoreEngine engine, Caller caller, Key key, CancellationToken cancellation)
    {
        if ((caller.Lacks(Role.Admin, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return refusal;
        if (engine.Store.Histories is not { } store) return NotKept;
        engine.Audit.Record(caller, "purge the history of" + AuditLog.Describe(caller, "key", key.Text));
        var stored = StoreEngine.Stored(caller, key);
        if (await store.PurgeAsync(stored, cancellation) is not { } had) return NoAnswer;
        return new Purged(had ? 1 : 0, await store.FindStaleReplicasAsync([stored]));
    }

    /// <summary>
    /// One step of purging the keys with a prefix. Any node can take the next step, or retry this one.
    /// </summary>
    /// <param name="cursor">The cursor from the previous step; null for the first.</param>
    public static async ValueTask<Result<Purged>> PurgeHistoriesAsync(
        this StoreEngine engine, Caller caller, string prefix, string? cursor, CancellationToken cancellation)
    {
        if (caller.Lacks(Role.Admin, prefix) is { } forbidden) return forbidden;
        var listed = await engine.ListHistoriesAsync(caller, new(prefix, cursor, PurgePage), cancellation);
        if (listed.Refusal is { } refusal) return refusal;
        var page = listed.Value;
        // The caller probably meant a wildcard. Reporting success would suggest that a secret is gone, and expanding
        // the star would widen a purge that cannot be undone.
        if (prefix.EndsWith('*') && cursor is null && page is { Keys: [], Cursor: null })
            return new Refusal.Invalid($"No key begins with '{prefix}': here '*' is not a wildcard, so leave it out.");
        var action = "purge the histories of" + AuditLog.Describe(caller, "prefix", prefix);
        engine.Audit.Record(caller, action, comesInRuns: cursor is not null);
        var store = engine.Store.Histories!;
        if (await PurgeAsync(store, caller, page, cancellation) is not { } count) return NoAnswer;
        var stale = await store.FindStaleReplicasAsync([.. page.Keys.Select(k => StoreEngine.Stored(caller, k.Key))]);
        var purged = new Purged(count, stale) { Cursor = page.Cursor };
        if (page.Cursor is not null || prefix != "" || caller.Application is not null) return purged;
        var others = await engine.ApplicationsWithHistoriesAsync(caller, cancellation);
        return others.Refusal is { } unknown ? unknown : purged with { Applications = others.Value };
    }

    /// <summary>
    /// Purges an application's histories after the application was cleared, because deleting its keys has moved their
    /// values into the histories. The caller has recorded the clear in the audit log.
    /// </summary>
    /// <returns>How many keys had earlier revisions.</returns>
    public static async ValueTask<Result<long>> PurgeClearedAsync(this StoreEngine engine, Caller caller)
    {
        if (caller.Lacks(Role.Admin, "") is { } forbidden) return forbidden;
        if (engine.Store.Histories is not { } store) return 0;
        var (total, cursor) = (0L, (string?)null);
        do
        {
            var listed = await engine.ListHistoriesAsync(caller, new("", cursor, PurgePage), CancellationToken.None);
            if (listed.Refusal is { } refusal) return refusal;
            if (await PurgeAsync(store, caller, listed.Value, CancellationToken.None) is not { } count) return NoAnswer;
            total += count;
            cursor = listed.Value.Cursor;
        }
        while (cursor is not null);
        return total;
    }

    /// <summary>Lists the applications with a history policy and at least one key with a value or history.</summary>
    public static async ValueTask<Result<List<string>>> ApplicationsWithHistoriesAsync(
        this StoreEngine engine, Caller caller, CancellationToken cancellation)
    {
        var policies = await engine.ListPoliciesAsync(caller with { Application = null }, cancellation);
        if (policies.Refusal is { } refusal) return refusal;
        var names = new List<string>();
        foreach (var name in policies.Value.Select(policy => policy.Application).OfType<string>().Distinct())
        {
            var query = new ListQuery(Applications.PrefixOf(name), null, 1);
            do
            {
                if (await engine.Store.Histories!.ListAsync(query, cancellation) is not { } page) return NoAnswer;
                if (page.Keys.Count > 0) names.Add(name);
                query = query with { After = page.Keys.Count > 0 ? null : page.Cursor };
            }
            while (query.After is not null);
        }
        return names;
    }

    /// <summary>Purges the histories of one page of keys.</summary>
    /// <returns>How many keys had earlier revisions; null if no majority answered in time.</returns>
    private static async Task<int?> PurgeAsync(
        IHistoryStore store, Caller caller, HistoryPage page, CancellationToken cancellation)
    {
        var purged = 0;
        foreach (var chunk in page.Keys.Where(one => one.History.HasStoredPast).Chunk(Parallel))
        {
            var results = await Task.WhenAll(
                chunk.Select(one => store.PurgeAsync(StoreEngine.Stored(caller, one.Key), cancellation)));
            if (results.Contains(null)) return null;
            purged += results.Count(had => had is true);
        }
        return purged;
    }
}

/// <summary>The result of purging histories, or of one step of a purge.</summary>
/// <param name="Keys">How many keys had earlier revisions.</param>
/// <param name="Unreached">The voters that may still hold purged revisions.</param>
internal sealed record Purged(int Keys, IReadOnlyList<NodeId> Unreached)
{
    /// <summary>The cursor for the next step; null after the last.</summary>
    public string? Cursor { get; init; }

    /// <summary>
    /// The applications whose histories were left untouched. Set only after a purge of all ordinary keys.
    /// </summary>
    public IReadOnlyList<string> Applications { get; init; } = [];
}
