using System.Collections.Immutable;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Lets the WATCH of an absent key survive a flush of database 0, as in Redis. A clear gives every key a new version,
/// and erases whether it was written before. So the node that flushes first checks the keys that its connections
/// watch. Any key that it could not check counts as changed, which is safe: the client retries.
/// </summary>
internal static class AbsentWatches
{
    /// <summary>The most watched keys that are checked before a flush, since these reads delay it.</summary>
    private const int MaxKeys = 1024;

    /// <param name="caller">The caller of the flush, in database 0.</param>
    public static async Task ClearAsync(RedisCall flush, Caller caller)
    {
        var engine = flush.Node.Engine;
        var watchers = WatchersOf(flush);
        var before = await VersionsAsync(engine, caller, watchers.SelectMany(watcher => watcher.Absent));
        var cleared = await engine.ClearAsync(caller, 0, CancellationToken.None);
        if (cleared.Value is Outcome.Unknown(var reason))
            throw CommandException.Unknown(reason + ResultTable.ClearAdvice);
        CommandException.Checked(cleared);
        foreach (var watcher in watchers)
        {
            // Skip a connection that ran a command meanwhile: it may have seen a value that was set between check and
            // clear.
            if (watcher.Session != flush.Session && watcher.Session.IdleMark != watcher.IdleMark) continue;
            var next = watcher.Watched;
            foreach (var key in watcher.Absent)
            {
                if (!before.TryGetValue(key, out var version) || version != next[key].Version) continue;
                // Expect exactly the next clear epoch: a second clear was not checked, and must still count as a
                // change.
                next = next.SetItem(key, next[key] with { Version = new(version.Epoch + 1, Revision: 0) });
            }
            watcher.Session.Transaction.Replace(watcher.Watched, next);
        }
    }

    private static Watcher[] WatchersOf(RedisCall flush) =>
    [
        .. from session in flush.Node.Clients.Open
           let watcher = new Watcher(session, session.IdleMark, session.Transaction.Watched)
           where !watcher.Watched.IsEmpty && session.Transaction.WatchedIn == 0
           where watcher.IdleMark is not null || session == flush.Session
           select watcher,
    ];

    private static async Task<Dictionary<Key, KeyVersion>> VersionsAsync(
        StoreEngine engine, Caller caller, IEnumerable<Key> keys)
    {
        var versions = new Dictionary<Key, KeyVersion>();
        foreach (var some in keys.Distinct().Take(MaxKeys).Chunk(RedisLimits.ParallelKeys))
        {
            var reads = some.Select(async key => await engine.ReadTogetherAsync(caller, [key], CancellationToken.None));
            foreach (var (key, read) in some.Zip(await Task.WhenAll(reads)))
            {
                if (read.Refusal is not null) return versions; // the clear itself reports an outage
                versions[key] = read.Value[0].Version;
            }
        }
        return versions;
    }

    /// <summary>A snapshot of a connection's watched keys and activity, taken before a database flush.</summary>
    private sealed record Watcher(RedisSession Session, long? IdleMark, ImmutableDictionary<Key, WatchedKey> Watched)
    {
        public IEnumerable<Key> Absent => Watched.Where(key => key.Value.IsAbsent).Select(key => key.Key);
    }
}
