namespace OrleansKv.Client;

/// <summary>
/// Lets a busy client send each change to the gateway of its key's owner. That saves a hop, and spreads the client's
/// load over the nodes. A wrong guess only costs that hop: any node serves any key.
/// </summary>
/// <remarks>
/// Orleans has no way to choose a gateway, but keeps the calls of a grain at one (see <see cref="StoreRoute"/>). So a
/// survey asks the store grains of several keys for the names of their nodes.
/// </remarks>
/// <param name="usual">The route of all other calls.</param>
/// <param name="statusOf">Asks the store grain with this key; null if it does not answer.</param>
internal sealed class OwnerRoutes(StoreRoute usual, Func<int, Task<ClusterStatus?>> statusOf, TimeProvider time)
{
    /// <summary>So many changes in an interval begin a survey. A client with fewer has little to gain.</summary>
    public const int Changes = 100;

    /// <summary>Each is an activation at a node, and a client behind one address never finds the others.</summary>
    private const int Keys = 256;

    /// <summary>The result of a survey is used for two of them, and none begins for one after a failure.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    /// <summary>The key that last led to each node. Only the running survey uses it, and the two numbers.</summary>
    private readonly Dictionary<string, int> _known = [];
    private int _lastNew;
    private int _incompleteSurveys;

    private Table? _table;
    private long _intervalStart = time.GetTimestamp();
    private int _changes;
    private int _failures;

    /// <summary>The running survey, or the last one.</summary>
    public Task Survey { get; private set; } = Task.CompletedTask;

    /// <returns>The key of a store grain; null for the usual route.</returns>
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

    /// <summary>An attempt has failed: its retry takes the usual route, whose node works around an owner.</summary>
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

    /// <summary>Negative, because the usual route needs keys that have no gateway yet.</summary>
    private int NewKey() => -(_lastNew = (_lastNew % Keys) + 1);

    /// <param name="Usual">The key of the usual route at the time of the survey.</param>
    private sealed record Table(int Usual, long At, NodeId[] Owners, Dictionary<NodeId, int> Routes);
}
