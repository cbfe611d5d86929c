namespace OrleansKv.Grains;

/// <summary>
/// Keeps watches that skip TTL renewals open between pages, because their record of delivered values does not fit into
/// a resume token. They count toward the node's limit on watches.
/// </summary>
internal sealed class WatchSessions(TimeProvider time)
{
    /// <summary>
    /// How long a watch is kept for its client's next call. A client that returns later gets a new watch, which
    /// delivers each key's next renewal instead of skipping it.
    /// </summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Guid, (PagedWatch Watch, ITimer Expiry)> _kept = [];

    /// <summary>Keeps a watch open until its client asks for the next page.</summary>
    /// <returns>
    /// A session id that is new for each page. Only a client that received the page can continue, so a value lost in
    /// transit never counts as delivered (rule R156).
    /// </returns>
    public Guid Keep(PagedWatch watch)
    {
#pragma warning disable RS0030 // unique among all nodes and their restarts
        var id = Guid.NewGuid();
#pragma warning restore RS0030
        lock (_kept)
            _kept[id] = (watch, time.CreateTimer(_ => _ = ExpireAsync(id), null, Linger, Timeout.InfiniteTimeSpan));
        return id;
    }

    /// <summary>Removes a kept watch, so that it can serve the next page.</summary>
    /// <returns>The watch; null unless the session exists and is positioned exactly where the query begins.</returns>
    public async ValueTask<PagedWatch?> TakeAsync(Guid id, WatchQuery query)
    {
        if (Remove(id) is not { } watch) return null;
        // The snapshot flag is ignored, because it has no effect once there is a resume token.
        if (watch.Rest == query with { Snapshot = watch.Rest.Snapshot }) return watch;
        await watch.DisposeAsync();
        return null;
    }

    private async Task ExpireAsync(Guid id)
    {
        if (Remove(id) is { } watch) await watch.DisposeAsync();
    }

    private PagedWatch? Remove(Guid id)
    {
        lock (_kept)
        {
            if (!_kept.Remove(id, out var kept)) return null;
            kept.Expiry.Dispose();
            return kept.Watch;
        }
    }
}
