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
    /// <summary>The changes between two surveys, at least. A client with fewer has little to gain.</summary>
    public const int Changes = 100;

    /// <summary>Each is an activation at a node, and a client behind one address never finds the others.</summary>
    public const int Keys = 256;

    /// <summary>The time from a survey or a failure to the next survey, at least.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();

    /// <summary>The key that last led to each node. Only the running survey uses it, and the next key.</summary>
    private readonly Dictionary<string, int> _known = [];
    private int _next;

    private Table? _table;
    private long _changes;
    private long? _since;
    private int _failures;

    /// <summary>The running survey, or the last one.</summary>
    public Task Survey { get; private set; } = Task.CompletedTask;

    /// <returns>The key of a store grain; null for the usual route.</returns>
    public int? ForChange(string key)
    {
        Table? table;
        lock (_gate)
        {
            table = _table;
            if (++_changes >= Changes && Survey.IsCompleted && IsDue()) BeginSurvey();
        }
        return table is not null && Rendezvous.Owner(key, table.Owners) is { } owner
            && table.Routes.TryGetValue(owner, out var route)
            ? route
            : null;

        bool IsDue() => _since is not { } since || time.GetElapsedTime(since) >= Interval;
    }

    /// <summary>An attempt has failed: its retry takes the usual route, whose node works around an owner.</summary>
    public void Forget()
    {
        lock (_gate) (_table, _since, _failures) = (null, time.GetTimestamp(), _failures + 1);
    }

    private void BeginSurvey()
    {
        (_changes, _since) = (0, time.GetTimestamp());
        var failures = _failures;
        using var outsideOfTrace = ExecutionContext.SuppressFlow();
        Survey = Task.Run(async () =>
        {
            var table = await FindRoutesAsync().ConfigureAwait(false);
            lock (_gate) _table = failures == _failures ? table : null;
        });
    }

    private async Task<Table?> FindRoutesAsync()
    {
        if (await statusOf(usual.Key).ConfigureAwait(false) is not { Ready: true, Owners: { } owners } first)
            return null;
        var table = new Table([.. owners.Select(NodeId.Parse)], []);
        // The usual node gets no second route: if it fails, the retry would go to it again.
        var missing = owners.Except([first.Node]).ToHashSet();
        var untried = new Queue<int>(_known.Values.Distinct());
        for (var left = untried.Count + owners.Count; left > 0 && missing.Count > 0; left--)
        {
            var key = untried.TryDequeue(out var known) ? known : NextKey();
            if (await statusOf(key).ConfigureAwait(false) is not { } status) return null;
            _known[status.Node] = key;
            if (status.Ready && missing.Remove(status.Node)) table.Routes[NodeId.Parse(status.Node)] = key;
        }
        return table;
    }

    /// <summary>Negative, because the usual route needs keys that have no gateway yet.</summary>
    private int NextKey() => -(_next = (_next % Keys) + 1);

    private sealed record Table(NodeId[] Owners, Dictionary<NodeId, int> Routes);
}
