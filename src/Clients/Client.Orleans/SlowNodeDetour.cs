namespace OrleansKv.Client;

/// <summary>
/// Moves a client's usual route away from a node that the cluster calls slow, and back when the node has recovered. The
/// gateway stays connected, so calls in flight complete, and it is still used if no other answers.
/// </summary>
/// <remarks>Other nodes are found as in <see cref="OwnerRoutes"/>: by asking the store grains of new keys.</remarks>
internal sealed class SlowNodeDetour(StoreRoute route, TimeProvider time)
{
    /// <summary>
    /// The number of grain keys to cycle through when looking for a route to another node. Each costs an activation at
    /// a node.
    /// </summary>
    private const int Keys = 256;

    /// <summary>
    /// The first grain key that is tried to reach another gateway, far below those that <see cref="OwnerRoutes"/> uses.
    /// </summary>
    private const int FirstKey = -2000;

    /// <summary>
    /// How old the last status may be before a call asks for one. A client that learns its gateways gets one more often
    /// than this anyway.
    /// </summary>
    public static readonly TimeSpan MaxStatusAge = TimeSpan.FromSeconds(3);

    /// <summary>The pause after a search that found no other node. The client may have only one gateway.</summary>
    public static readonly TimeSpan SearchPause = TimeSpan.FromSeconds(15);

    private readonly Lock _gate = new();
    private long _checkedAt = time.GetTimestamp();

    // Only the running check uses the following fields.
    private (int Key, string Node)? _home;
    private long? _searchFailedAt;
    private int _keysTried;

    /// <summary>Asks the store grain with this key for its node's status; null if it does not answer.</summary>
    public delegate Task<ClusterStatus?> StatusSource(int key);

    /// <summary>The running or most recent check of whether the route leads to a slow node.</summary>
    public Task Check { get; private set; } = Task.CompletedTask;

    /// <summary>Checks the route in the background if the last status is old. Called for every call.</summary>
    public void Refresh(StatusSource statusOf)
    {
        if (time.GetElapsedTime(Volatile.Read(ref _checkedAt)) >= MaxStatusAge) BeginCheck(route.Key, null, statusOf);
    }

    /// <summary>Checks the route in the background, unless a check is running.</summary>
    /// <param name="status">The answer of the store grain with this key; null if it must be asked.</param>
    public void BeginCheck(int key, ClusterStatus? status, StatusSource statusOf)
    {
        lock (_gate)
        {
            if (!Check.IsCompleted) return;
            _checkedAt = time.GetTimestamp();
            using (ExecutionContext.SuppressFlow()) Check = Task.Run(() => CheckAsync(key, status, statusOf));
        }
    }

    private static bool IsFromHealthyNode(ClusterStatus? status) =>
        status is { Ready: true } && !status.Nodes.Any(row => row.Node == status.Node && row.Slow is not null);

    private async Task CheckAsync(int key, ClusterStatus? status, StatusSource statusOf)
    {
        status ??= await statusOf(key).ConfigureAwait(false);
        if (status is not { Ready: true }) return;
        route.SlowNodes = [.. status.Nodes.Where(row => row.Slow is not null).Select(row => NodeId.Parse(row.Node))];
        if (!IsFromHealthyNode(status))
        {
            await LeaveAsync(key, status, statusOf).ConfigureAwait(false);
            return;
        }
        // Without a return, the clients would end up at the nodes that have never been slow.
        if (_home is not { } home) return;
        if (!status.Nodes.Any(row => row.Node == home.Node && row is { State: "up", Slow: null })) return;
        _home = null;
        if (IsFromHealthyNode(await statusOf(home.Key).ConfigureAwait(false))) route.Move(key, home.Key);
    }

    private async Task LeaveAsync(int key, ClusterStatus status, StatusSource statusOf)
    {
        if (_searchFailedAt is { } at && time.GetElapsedTime(at) < SearchPause) return;
        for (var i = 0; i < status.Nodes.Count; i++)
        {
            var candidate = FirstKey - (_keysTried++ % Keys);
            if (!IsFromHealthyNode(await statusOf(candidate).ConfigureAwait(false))) continue;
            _home = (key, status.Node);
            route.Move(key, candidate);
            return;
        }
        _searchFailedAt = time.GetTimestamp();
    }
}
