namespace OrleansKv.Grains;

/// <summary>
/// Keeps the watches that skip renewals open between two pages: what they have delivered does not fit into a token.
/// They count among the node's watches, which bounds them.
/// </summary>
internal sealed class WatchSessions(TimeProvider time)
{
    /// <summary>How long a watch waits for its client. One that returns later gets each key's next renewal.</summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(10);

    private readonly Dictionary<Guid, (PagedWatch Watch, ITimer Expiry)> _kept = [];

    /// <returns>
    /// A new id for each page. Only a client that has received the page can continue, so no value counts as delivered
    /// that was lost on its way (rule R156).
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

    /// <returns>Null unless the session exists, and stands exactly where the query begins.</returns>
    public async ValueTask<PagedWatch?> TakeAsync(Guid id, WatchQuery query)
    {
        if (Remove(id) is not { } watch) return null;
        // With a token, the request for a snapshot has no meaning.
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
