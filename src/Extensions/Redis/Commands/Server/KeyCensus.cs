namespace OrleansKv.Redis.Commands;

/// <param name="AverageTtl">The average time to live of the keys that expire, in milliseconds.</param>
internal readonly record struct DatabaseSize(long Keys, long Expiring, long AverageTtl);

/// <summary>
/// Counts the keys of each database, for INFO. Many clients send that whenever they connect, so one count runs at a
/// time, a slow one is reused, and no client waits long for it.
/// </summary>
internal sealed class KeyCensus(StoreEngine engine, IClusterView view, RedisHosting hosting)
{
    /// <summary>
    /// How many pages of each database are read for expiry statistics, which are extrapolated to the rest.
    /// </summary>
    private const int SampledPages = 5;

    /// <summary>How long the result of a slow count is reused, as a multiple of the time that it took.</summary>
    private const int Reuse = 20;

    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(500);
    private static readonly Caller Counter = new(Grant.Everything("INFO"), RedisNode.Rules);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time = engine.Time;
    private Task _counting = Task.CompletedTask;
    private long _began;
    private TimeSpan _took;

    /// <summary>The latest size of each database; null until that one has been counted.</summary>
    public DatabaseSize?[] Latest { get; private set; } = new DatabaseSize?[Databases.Count];

    public async Task RefreshAsync()
    {
        Task counted;
        lock (_gate)
        {
            if (_counting.IsCompleted && view.IsReady && (_took < Slow || _time.GetElapsedTime(_began) > Reuse * _took))
                (_began, _counting) = (_time.GetTimestamp(), Task.Run(CountAllAsync));
            var left = LongestWait - _time.GetElapsedTime(_began);
            counted = left.Ticks > 0 ? _counting.WaitAsync(left, _time) : Task.CompletedTask;
        }
        await counted.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task CountAllAsync()
    {
        var sizes = new DatabaseSize?[Databases.Count];
        for (var i = 0; i < sizes.Length; i++) sizes[i] = await CountAsync(Databases.In(Counter, i)) ?? Latest[i];
        (Latest, _took) = (sizes, _time.GetElapsedTime(_began));
    }

    /// <returns>Null if the store does not answer.</returns>
    private async Task<DatabaseSize?> CountAsync(Caller caller)
    {
        var (keys, sampled, ttls, after) = (0L, 0, new List<long>(), (string?)null);
        for (var pages = 0; pages == 0 || after is not null; pages++)
        {
            var mode = pages < SampledPages ? ListMode.Keys : ListMode.Count;
            var listed = await engine.ListAsync(caller, new("", after, Limits.PageKeys) { Mode = mode }, default);
            if (listed.Value is not { Error: null } page) return null;
            (keys, sampled, after) = (keys + page.Count, sampled + page.Keys.Count, page.Cursor);
            var now = hosting.Now();
            ttls.AddRange(page.Keys.Select(key => key.Entry.ExpiresAt).OfType<DateTimeOffset>()
                .Select(expiry => long.Max(expiry.ToUnixTimeMilliseconds() - now, 0)));
        }
        return new(keys, keys * ttls.Count / int.Max(sampled, 1), (long)ttls.DefaultIfEmpty().Average());
    }
}
