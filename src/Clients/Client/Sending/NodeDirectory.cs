using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Learns the nodes of a cluster from its status, in the background. No operation waits for it.</summary>
/// <remarks>
/// Behind NAT, the address that a node advertises may lead nowhere, or to another cluster. So an address is used only
/// after the expected node of this cluster has answered there. It inherits the scheme of the address at which it was
/// learned, so with TLS nothing is sent before the host's certificate is verified.
/// </remarks>
/// <param name="given">The addresses that the user configured.</param>
/// <param name="changed">Called after each new view, by one thread at a time.</param>
internal sealed class NodeDirectory(Attempts attempts, IReadOnlyList<Server> given, Action<KnownNodes> changed)
    : IDisposable
{
    /// <summary>
    /// How often the status is fetched. Even an idle client must see new nodes before the old ones are gone.
    /// </summary>
    public static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The minimum time between two refreshes, however many operations fail, and the shortest pause between probes.
    /// </summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(200);

    /// <summary>How long to wait for a status while answers are quick.</summary>
    private static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(1);

    /// <summary>The longest that a slow first call postpones the first status.</summary>
    private static readonly TimeSpan MaxFirstDelay = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long to wait for one server's status before also asking the next, so that the timeouts of hung nodes do not
    /// add up.
    /// </summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>The longest pause between two probes of an address that this client cannot reach.</summary>
    private static readonly TimeSpan MaxProbePause = TimeSpan.FromMinutes(1);

    private static readonly KvRequest StatusRequest = new(HttpMethod.Get, "/_/cluster");

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Node> _nodes = [];
    private readonly TimeProvider _time = attempts.Time;
    private volatile KnownNodes _view = KnownNodes.Empty;
    private ClusterStatus? _status;
    private Server? _source;
    private Server? _doubted;
    private bool _areGivenNodes;
    private ITimer? _timer;
    private Task _refresh = Task.CompletedTask;
    private long? _began;
    private volatile bool _isDisposed;

    /// <summary>
    /// How long the last answer took, up to <see cref="UsualWait"/>. All waits and pauses stretch with it. Otherwise
    /// thousands of clients would ask more often, and on new connections, just when the nodes are busiest.
    /// </summary>
    private TimeSpan RoundTrip { get; set => field = value < UsualWait ? value : UsualWait; }

    public KnownNodes View => _view;

    private TimeSpan MaxWait => Longer(UsualWait, 5 * RoundTrip);

    /// <summary>Whether a status comes from a formed cluster: it has a cluster id, and names all its nodes.</summary>
    public static bool IsComplete([NotNullWhen(true)] ClusterStatus? status) =>
        status is { ClusterId: not null, Nodes: { } nodes } && nodes.All(node => node?.Node is not null);

    /// <summary>Asks for the status periodically from now on.</summary>
    /// <param name="firstCall">How long the client's first call took.</param>
    /// <returns>
    /// Whether the first status should be fetched now. False if polling has already started, the directory is disposed,
    /// or the nodes seem busy with the first calls of other clients.
    /// </returns>
    public bool Start(TimeSpan firstCall = default)
    {
        if (_timer is not null) return false;
        lock (_gate)
        {
            if (_timer is not null || _isDisposed) return false;
            // The timer holds a weak reference, so that a client that is never disposed can still be collected.
            var self = new WeakReference<NodeDirectory>(this);
            var isBusy = firstCall >= UsualWait;
            if (isBusy) RoundTrip = firstCall;
            _timer = Tick(self, Longer(Period, 2 * firstCall < MaxFirstDelay ? 2 * firstCall : MaxFirstDelay), _time);
            return !isBusy;
        }
    }

    /// <summary>
    /// Seeds the directory with a saved status, whose nodes are tried if no configured address answers.
    /// </summary>
    public void Recall(ClusterStatus status)
    {
        lock (_gate) List(given[0], _status = status);
    }

    /// <summary>
    /// Records that a server failed an attempt or is stopping, and refreshes the status. The server is not preferred
    /// for the keys that it owns until it is ready again.
    /// </summary>
    public void Failed(Server server)
    {
        lock (_gate)
        {
            if (_status is null) return;
            if (NodeAt(server) is { IsReady: true } node)
            {
                node.IsReady = false;
                Publish();
            }
        }
        _ = RefreshAsync(doubted: server);
    }

    /// <summary>
    /// Checks whether a server that is slow to answer is known to be down. If not, asks another node for a fresh status
    /// in the background.
    /// </summary>
    /// <returns>Whether the other nodes do not reach it either.</returns>
    public bool IsLost(Server server)
    {
        if (_view.Lost.Contains(server.Address)) return true;
        if (_view.Known.Count > 1) _ = RefreshAsync(doubted: server);
        return false;
    }

    /// <summary>Starts fetching the cluster status, unless a refresh is running or has just begun.</summary>
    /// <param name="doubted">A server that may be down, and is therefore asked last.</param>
    /// <returns>The refresh in progress, or the one that has just ended. It does not fail.</returns>
    public Task RefreshAsync(Server? doubted = null) => RefreshAsync(doubted, Longer(MinPause, RoundTrip));

    /// <summary>Starts a routine refresh, unless the nodes or this process are too busy for it.</summary>
    public void Poll() =>
        StartTurns.OfProcess.RunIfFree(() => RefreshAsync(doubted: null, Longer(MinPause, 10 * RoundTrip)));

    public void Dispose()
    {
        lock (_gate) _isDisposed = true;
        _timer?.Dispose();
    }

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;

    /// <param name="pause">The least time since the start of the last refresh.</param>
    private Task RefreshAsync(Server? doubted, TimeSpan pause)
    {
        lock (_gate)
        {
            _doubted = doubted ?? _doubted;
            if (_isDisposed || !_refresh.IsCompleted || (_began is { } last && _time.GetElapsedTime(last) < pause))
                return _refresh;
            _began = _time.GetTimestamp();
            using (ExecutionContext.SuppressFlow()) return _refresh = Task.Run(AskInTurnAsync);
        }
    }

    /// <summary>Whether two hosts have an IP address in common.</summary>
    private static async Task<bool> IsSameHostAsync(string one, string other)
    {
        var found = await Task.WhenAll(HostNames.System.TryResolveAsync(one), HostNames.System.TryResolveAsync(other))
            .ConfigureAwait(false);
        return found[0].Intersect(found[1]).Any();
    }

    private static ITimer Tick(WeakReference<NodeDirectory> target, TimeSpan first, TimeProvider time)
    {
        ITimer? timer = null;
        using (ExecutionContext.SuppressFlow())
            return timer = time.CreateTimer(
                _ =>
                {
                    if (target.TryGetTarget(out var directory)) directory.Poll();
                    else timer?.Dispose();
                }, null, first, Period);
    }

    private async Task AskInTurnAsync()
    {
        var start = _time.GetTimestamp();
        var isAnswered = false;
        var sources = Sources();
        var answers = Staggered.RunAsync(
            sources, async server => (server, await AskAsync(server).ConfigureAwait(false)), HeadStartOf, _time);
        await foreach (var answer in answers.ConfigureAwait(false))
        {
            if (await answer.ConfigureAwait(false) is not (var server, { } status)) continue;
            isAnswered = true;
            var isNode = await IsAddressOfAsync(server, status).ConfigureAwait(false);
            lock (_gate)
                if (Take(server, status, isNode))
                    return;
        }
        if (!isAnswered) RoundTrip = _time.GetElapsedTime(start);

        // The given addresses may be those of a balancer, which is not bypassed before its time is up.
        TimeSpan HeadStartOf(int source) =>
            !_areGivenNodes && source == given.Count - 1 ? MaxWait : Longer(HeadStart, 3 * RoundTrip);
    }

    /// <summary>
    /// Returns the servers to ask for the status, in order. If the configured addresses are a load balancer's, they
    /// come first, and the nodes are asked directly only if it fails.
    /// </summary>
    private Server[] Sources()
    {
        lock (_gate)
        {
            var doubted = _areGivenNodes ? _doubted : null;
            _doubted = null;
            Server[] learned = [.. _nodes.Values.OrderByDescending(n => n.IsReady).Select(n => n.Server)];
            Server[] all = _areGivenNodes && _source is { } last
                ? [last, .. learned, .. given]
                : [.. given, .. learned];
            return [.. all.DistinctBy(s => s.Address).OrderBy(s => s.Address == doubted?.Address)];
        }
    }

    /// <returns>The cluster status, or null if no node at this address returns a complete one.</returns>
    private async Task<ClusterStatus?> AskAsync(Server server)
    {
        try
        {
            if (_isDisposed) return null;
            var start = _time.GetTimestamp();
            var attempt = await attempts.TryAsync(server, StatusRequest, MaxWait, CancellationToken.None)
                .ConfigureAwait(false);
            if (attempt is Attempt<KvReply>.Answered) RoundTrip = _time.GetElapsedTime(start);
            return attempt is Attempt<KvReply>.Answered({ Succeeded: true } reply, _)
                && JsonSerializer.Deserialize(reply.Body.Span, StatusJson.Default.ClusterStatus) is var status
                && IsComplete(status)
                    ? status
                    : null;
        }
        catch (Exception e) when (e is JsonException or ObjectDisposedException)
        {
            return null;
        }
    }

    /// <summary>Whether the server is the node's own address, under any name, and not a proxy or a balancer.</summary>
    private async Task<bool> IsAddressOfAsync(Server server, ClusterStatus status)
    {
        if (ServerOf(server, status.Nodes.FirstOrDefault(n => n.Node == status.Node)) is not { } own) return false;
        if (own.Address == server.Address) return true;
        var (called, listed) = (new Uri(server.Address), new Uri(own.Address));
        return called.Port == listed.Port
            && await IsSameHostAsync(called.DnsSafeHost, listed.DnsSafeHost).ConfigureAwait(false);
    }

    /// <summary>
    /// Updates the known nodes from a server's status, unless it is outdated or from the wrong cluster.
    /// </summary>
    /// <returns>False if another server must be asked.</returns>
    private bool Take(Server server, ClusterStatus status, bool isNode)
    {
        var isGiven = given.Any(s => s.Address == server.Address);
        if (status.ClusterId != _status?.ClusterId)
        {
            // Only the user's addresses say which cluster is meant, for example after a restore into a new one.
            if (!isGiven)
            {
                NodeAt(server)?.Refuse(_time);
                Publish();
                return false;
            }
            _nodes.Clear();
            _status = status;
        }
        if (status.ConfigurationEpoch < _status!.ConfigurationEpoch) return false;
        _areGivenNodes |= isGiven && isNode;
        List(server, status);
        NodeAt(server)?.Note(status, _status.ClusterId, _time);
        if (status.Ready)
        {
            (_status, _source) = (status, server);
            if (_areGivenNodes || !isGiven) Probe();
            else foreach (var node in _nodes.Values) node.IsKnown = node.IsReady = false;
        }
        Publish();
        return status.Ready;
    }

    /// <summary>
    /// Records the nodes that a status lists. Those without a vote are included, because they may be the voters by the
    /// time all the others are gone.
    /// </summary>
    private void List(Server source, ClusterStatus status)
    {
        var listed = new HashSet<string>();
        foreach (var row in status.Nodes.Take(NodeId.Last))
        {
            if (ServerOf(source, row) is not { } server || !NodeId.TryParse(row.Node, out var id)) continue;
            if (!_nodes.TryGetValue(row.Node, out var node) || node.Server.Address != server.Address)
                _nodes[row.Node] = node = new(id, given.FirstOrDefault(s => s.Address == server.Address) ?? server);
            // A node without a majority may itself be cut off, so ignore its view of the others.
            if (status.Ready) node.Note(row);
            listed.Add(row.Node);
        }
        if (!status.Ready) return;
        foreach (var name in _nodes.Keys.Except(listed).ToArray()) _nodes.Remove(name);
    }

    private void Probe()
    {
        foreach (var node in _nodes.Values)
            if (node.BeginProbe(_time))
                _ = Task.Run(() => ProbeAsync(node));
    }

    private async Task ProbeAsync(Node node)
    {
        var status = await AskAsync(node.Server).ConfigureAwait(false);
        lock (_gate)
        {
            node.IsProbed = false;
            node.Note(status, _status?.ClusterId, _time);
            Publish();
        }
    }

    private void Publish()
    {
        if (_status is not { } status || _isDisposed) return;
        var nodes = _nodes.Values;
        _view = new(
            status, [.. nodes.Where(n => n is { IsKnown: true, IsVoter: true }).Select(n => n.Server)],
            nodes.Where(n => n.IsReady && n.IsUp).ToDictionary(n => n.Id, n => n.Server),
            [.. nodes.Where(n => n.IsLost).Select(n => n.Server.Address)])
        {
            Source = _source,
        };
        changed(_view);
    }

    private Node? NodeAt(Server server) => _nodes.Values.FirstOrDefault(n => n.Server.Address == server.Address);

    private static Server? ServerOf(Server source, NodeStatus? node) => node?.Http is { Length: > 0 } address
        ? Server.FromAddress($"{(source.IsEncrypted ? "https" : "http")}://{address}")
        : null;

    /// <summary>The client's state for one node in the cluster status. Guarded by the directory's lock.</summary>
    private sealed class Node(NodeId id, Server server)
    {
        /// <summary>
        /// How long a node may be unreachable before it counts as lost. Nodes need a moment to reconnect after the
        /// voters change.
        /// </summary>
        private const double ReconnectSeconds = 1;

        private string? _state;
        private TimeSpan _pause;
        private long _refused;

        public NodeId Id => id;

        public Server Server => server;

        /// <summary>Whether the node has answered at its address.</summary>
        public bool IsKnown { get; set; }

        /// <summary>
        /// Whether the node has reported to this client that it is ready, and no attempt has failed since.
        /// </summary>
        public bool IsReady { get; set; }

        public bool IsProbed { get; set; }

        public bool IsVoter { get; private set; }

        /// <summary>
        /// Whether the cluster reports the node as a running voter. A joining node counts too, because all the others
        /// may be gone by the time it has joined.
        /// </summary>
        public bool IsUp => IsVoter && _state is "self" or "up" or "joining";

        /// <summary>
        /// Whether the other nodes cannot reach this node, so that attempts waiting for it are abandoned.
        /// </summary>
        public bool IsLost { get; private set; }

        /// <summary>Updates this node's state from its row in the cluster status.</summary>
        public void Note(NodeStatus row)
        {
            var wasUp = IsUp;
            (_state, IsVoter) = (row.State, row.Voter);
            if (IsUp != wasUp) _pause = TimeSpan.Zero;
            var isAway = _state is "suspected" or "unreachable";
            IsLost = isAway && !(_state == "unreachable" && row.SilentSeconds < ReconnectSeconds);
            IsReady &= !isAway;
        }

        /// <summary>Records the result of asking this node for its status.</summary>
        /// <param name="answer">The status returned at the node's address; null if there was none.</param>
        public void Note(ClusterStatus? answer, string? cluster, TimeProvider time)
        {
            if (answer is null) Pause(time);
            else if (answer.ClusterId != cluster || answer.Node != id.ToString()) Refuse(time);
            else (IsKnown, IsReady, _pause) = (true, answer.Ready, TimeSpan.Zero);
        }

        /// <summary>
        /// Stops using this address, because a different node answered there, and delays the next probe.
        /// </summary>
        public void Refuse(TimeProvider time)
        {
            IsKnown = false;
            Pause(time);
        }

        public bool BeginProbe(TimeProvider time) =>
            IsUp && !IsReady && !IsProbed && time.GetElapsedTime(_refused) >= _pause && (IsProbed = true);

        private void Pause(TimeProvider time)
        {
            (IsReady, _refused) = (false, time.GetTimestamp());
            _pause = TimeSpan.FromTicks(Math.Clamp(_pause.Ticks * 2, MinPause.Ticks, MaxProbePause.Ticks));
        }
    }
}
