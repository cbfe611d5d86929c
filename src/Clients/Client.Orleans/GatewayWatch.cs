using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace OrleansKv.Client;

/// <summary>
/// Detects lost and hung gateways. By itself, Orleans lets calls to such a gateway wait for the response timeout, and
/// keeps sending calls to one that hangs.
/// </summary>
/// <remarks>
/// While a call is overdue, <see cref="NodeHealth{TNode}"/> judges the gateways. One that is silent has its connection
/// aborted, and new ones refused: Orleans then leaves it as it leaves a gateway that was killed.
/// </remarks>
internal sealed class GatewayWatch : IDisposable
{
    /// <summary>
    /// The number of known gateways above which dead ones are forgotten. Containers keep changing addresses.
    /// </summary>
    private const int KeptGateways = 16;

#pragma warning disable RS0030 // real connections, as those of Orleans
    private static readonly TimeProvider Time = TimeProvider.System;
#pragma warning restore RS0030

    /// <summary>How long a call may be unanswered before the gateways are checked.</summary>
    private static readonly TimeSpan UsualTime = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long pending calls may still finish after a connection closes, before all are canceled. Orleans does not say
    /// which gateway has a call, so those at healthy gateways need time to complete.
    /// </summary>
    private static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MaxRefusal = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The gateway connections of all clients in this process. A closed connection is removed once it can no longer
    /// make a new call fail.
    /// </summary>
    private static readonly ConcurrentDictionary<ConnectionContext, EndPoint> InUse = new();

    private object? _dataId;

    /// <summary>
    /// A token source for each known gateway. It is canceled while the gateway is silent, which aborts its connection
    /// and any attempt to open one.
    /// </summary>
    private readonly ConcurrentDictionary<EndPoint, CancellationTokenSource> _known = new();

    private readonly OverdueCalls _overdue = new(Time);
    private readonly NodeHealth<EndPoint> _health;
    private readonly Func<TimeSpan, bool> _check;
    private CancellationTokenSource _calls = new();
    private long _checkedAt;
    private int _closed;
    private volatile bool _seesConnections;
    private volatile bool _isDisposed;

    public GatewayWatch(NodeHealth<EndPoint> health)
    {
        _health = health;
        _check = CheckGateways;
        Detour = new(Route, Time);
    }

    /// <summary>
    /// A token for calls that begin now. It is canceled when a gateway fails, since those calls may be lost.
    /// </summary>
    public CancellationToken Lost => Volatile.Read(ref _calls).Token;

    public StoreRoute Route { get; } = new(Time);

    public SlowNodeDetour Detour { get; }

    /// <summary>How many connections have closed; null if Orleans opens them without this watch.</summary>
    public int? Closed => _seesConnections ? Volatile.Read(ref _closed) : null;

    /// <summary>
    /// Whether any client in this process still uses a gateway. The test cluster waits until none does.
    /// </summary>
    public static bool IsInUse(EndPoint gateway) => InUse.Values.Contains(gateway);

    /// <summary>Adds gateways that Orleans has not tried yet. They may be the only ones that answer a probe.</summary>
    public void Add(IEnumerable<EndPoint> gateways)
    {
        foreach (var gateway in gateways) _known.GetOrAdd(gateway, _ => new());
    }

    /// <summary>Checks the gateways while a call is overdue. Dispose the result when the call ends.</summary>
    /// <param name="expected">How long the node may deliberately delay its answer, as in a long poll.</param>
    public IDisposable WatchCall(TimeSpan expected, CancellationTokenSource call) =>
        _overdue.Watch(expected + UsualTime, _check, call);

    /// <summary>Wraps Orleans' connection factory, so that its connections can be observed and aborted.</summary>
    public IConnectionFactory Around(IConnectionFactory sockets) =>
        sockets as WatchedConnections ?? new WatchedConnections(this, sockets);

    /// <summary>
    /// The id of the data that this Orleans client saw first, which all its calls name (rule R177); null until then.
    /// </summary>
    public Guid? DataId => (Guid?)Volatile.Read(ref _dataId);

    /// <summary>Remembers the data id in a node's status, unless the client has one already.</summary>
    public void PinData(ClusterStatus status)
    {
        if (Guid.TryParse(status.DataId ?? status.ClusterId, out var id))
            Interlocked.CompareExchange(ref _dataId, id, null);
    }

    public void Dispose() => _isDisposed = true;

    /// <summary>Checks all gateways, because Orleans does not say which one has the overdue call.</summary>
    /// <returns>False: the call ends only if a connection closes.</returns>
    private bool CheckGateways(TimeSpan overdue)
    {
        if (Time.GetElapsedTime(Volatile.Read(ref _checkedAt)) < OverdueCalls.Interval / 2) return false;
        Volatile.Write(ref _checkedAt, Time.GetTimestamp());
        foreach (var (gateway, connections) in _known)
        {
            if (connections.IsCancellationRequested || _health.WasHeardLately(gateway)) continue;
            _health.Compare(gateway, _known.Keys, overdue);
            if (_health.IsSilent(gateway)) _ = RefuseAsync(gateway, connections);
            else if (_known.Count > KeptGateways && _health.LastProbeOf(gateway)?.Result == ProbeResult.Refuses)
                _known.TryRemove(gateway, out _);
        }
        return false;
    }

    private async Task RefuseAsync(EndPoint gateway, CancellationTokenSource connections)
    {
        await connections.CancelAsync().ConfigureAwait(false);
        var since = Time.GetTimestamp();
        do await Task.Delay(OverdueCalls.Interval, Time).ConfigureAwait(false);
        while (!_isDisposed && Time.GetElapsedTime(since) < MaxRefusal
            && await _health.ProbeAsync(gateway).ConfigureAwait(false) == ProbeResult.Silent);
        if (_known.Count > KeptGateways) _known.TryRemove(new(gateway, connections));
        else _known.TryUpdate(gateway, new(), connections);
    }

    private async Task EndCallsAsync(ConnectionContext closed)
    {
        await Task.Delay(Grace / 2, Time).ConfigureAwait(false); // Orleans may use the connection for a moment longer
        var calls = Interlocked.Exchange(ref _calls, new());
        InUse.TryRemove(closed, out _);
        await Task.Delay(Grace, Time).ConfigureAwait(false);
        await calls.CancelAsync().ConfigureAwait(false);
    }

    private sealed class WatchedConnections(GatewayWatch watch, IConnectionFactory sockets) : IConnectionFactory
    {
        public async ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken)
        {
            watch._seesConnections = true;
            var silent = watch._known.GetOrAdd(endpoint, _ => new()).Token;
            if (silent.IsCancellationRequested) throw new SocketException((int)SocketError.TimedOut);
            using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, silent);
            var connection = await sockets.ConnectAsync(endpoint, attempt.Token).ConfigureAwait(false);
            InUse[connection] = endpoint;
            connection.Transport = new ObservedPipe(connection.Transport, () => watch._health.Heard(endpoint));
            var abort = silent.Register(connection.Abort);
            connection.ConnectionClosed.Register(() =>
            {
                abort.Unregister();
                Interlocked.Increment(ref watch._closed);
                _ = watch.EndCallsAsync(connection);
            });
            return connection;
        }
    }
}
