namespace OrleansKv.Client;

/// <summary>
/// Lets a busy client send each change to the gateway of its key's owner. That saves a hop, and spreads the client's
/// load over the nodes. A wrong guess only costs that hop: any node serves any key. A transaction counts as a change of
/// its routing key (see <see cref="RoutingKeys"/>).
/// </summary>
/// <remarks>
/// Orleans has no way to choose a gateway, but sends all calls to a grain through the same one (see
/// <see cref="StoreRoute"/>). So a survey calls store grains with different grain keys, to learn which node each key
/// leads to.
/// </remarks>
/// <param name="usual">The route of all other calls.</param>
/// <param name="statusOf">Asks the store grain with this key; null if it does not answer.</param>
internal sealed class OwnerRoutes(StoreRoute usual, Func<int, Task<ClusterStatus?>> statusOf, TimeProvider time)
{
    /// <summary>
    /// The number of changes per interval that starts a survey of routes. A quieter client gains little.
    /// </summary>
    public const int Changes = 100;

    /// <summary>
    /// The most grain keys that surveys try. Each costs an activation at a node, and a client that reaches only one
    /// address would otherwise keep trying new keys.
    /// </summary>
    private const int Keys = 256;

    /// <summary>
    /// The period over which changes are counted. Discovered routes are used for two periods, and no survey starts for
    /// one period after a failure.
    /// </summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    /// <summary>
    /// The grain key that last led to each node. Only the running survey uses this and the next two fields.
    /// </summary>
    private readonly Dictionary<string, int> _known = [];
    private int _lastNew;
    private int _incompleteSurveys;

    private Table? _table;
    private long _intervalStart = time.GetTimestamp();
    private int _changes;
    private int _failures;

    /// <summary>The running or most recent task that finds out which grain key leads to which node.</summary>
    public Task Survey { get; private set; } = Task.CompletedTask;

    /// <returns>The key of the store grain that leads to this key's owner, or null to use the usual route.</returns>
    public int? ForChange(string key)
    {
        var now = time.GetTimestamp();
        Table? table;
        lock (_gate)
        {
            table = _table;
            if (time.GetElapsedTime(_intervalStart, now) >= Interval) (_intervalStart, _changes) = (now, 0);
            if (++_changes == Changes && Survey.IsCompleted) BeginSurvey(_failures);
        }
        if (table is null || table.Usual != usual.Key || time.GetElapsedTime(table.At, now) > 2 * Interval) return null;
        if (Rendezvous.Owner(key, table.Owners) is not { } owner || usual.SlowNodes.Contains(owner)) return null;
        return table.Routes.TryGetValue(owner, out var route) ? route : null;
    }

    /// <summary>
    /// Discards the routes after a failed attempt. The retry then takes the usual route, whose node fails over if the
    /// owner is down.
    /// </summary>
    public void Forget()
    {
        lock (_gate)
            (_table, _intervalStart, _changes, _failures) = (null, time.GetTimestamp(), Changes, _failures + 1);
    }

    private void BeginSurvey(int failures)
    {
        using var outsideOfTrace = ExecutionContext.SuppressFlow();
        Survey = Task.Run(async () =>
        {
            var table = await FindRoutesAsync(usual.Key).ConfigureAwait(false);
            lock (_gate) _table = failures == _failures ? table : null;
        });
    }

    private async Task<Table?> FindRoutesAsync(int usualKey)
    {
        if (await statusOf(usualKey).ConfigureAwait(false) is not { Ready: true, Owners: { } owners } first)
            return null;
        var table = new Table(usualKey, time.GetTimestamp(), [.. owners.Select(NodeId.Parse)], []);
        // The usual node gets no second route: if it fails, the retry would go to it again.
        var missing = owners.Except([first.Node]).ToHashSet();
        // A slow node may not answer in time, which would void the survey.
        var reusable = _known.Where(known => !usual.SlowNodes.Contains(NodeId.Parse(known.Key)));
        var untried = new Queue<int>(reusable.Select(known => known.Value).Except([usualKey]));
        // While an owner is out of reach, each new key is bound to another gateway for good.
        var triesNew = _incompleteSurveys % 64 == 0 || int.IsPow2(_incompleteSurveys);
        for (var left = untried.Count + (triesNew ? owners.Count : 0); left > 0 && missing.Count > 0; left--)
        {
            var key = untried.TryDequeue(out var known) ? known : NewKey();
            if (await statusOf(key).ConfigureAwait(false) is not { } status) return null;
            _known[status.Node] = key;
            if (!status.Ready || !missing.Remove(status.Node)) continue;
            table.Routes[NodeId.Parse(status.Node)] = key;
            usual.SetNext(usualKey, key);
        }
        _incompleteSurveys = missing.Count == 0 ? 0 : _incompleteSurveys + 1;
        return table;
    }

    /// <summary>
    /// Returns the next grain key to try. It is negative, to leave the positive keys to the usual route, which needs
    /// keys that are not yet bound to a gateway.
    /// </summary>
    private int NewKey() => -(_lastNew = (_lastNew % Keys) + 1);

    /// <summary>The result of a survey: the nodes that own keys, and the grain keys that lead to them.</summary>
    /// <param name="Usual">The key of the usual route at the time of the survey.</param>
    private sealed record Table(int Usual, long At, NodeId[] Owners, Dictionary<NodeId, int> Routes);
}
