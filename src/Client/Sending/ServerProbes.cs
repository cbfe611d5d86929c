using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Finds the servers that a client should avoid, by asking for their status. A server is <i>slow</i> if the cluster
/// says so, and <i>silent</i> if it leaves its probe unanswered long after another server has answered.
/// </summary>
/// <remarks>
/// The servers are probed in parallel, so any number of nodes that hang cost a single wait. If none answers, none is
/// silent: the client itself may be cut off. A probe only reads, and goes only to servers that the caller may use.
/// </remarks>
internal sealed class ServerProbes(Attempts attempts)
{
    /// <summary>
    /// The most servers to track before all probe results are discarded. In containers, addresses keep changing.
    /// </summary>
    private const int MaxServers = 256;

    /// <summary>How long one server is probed alone before the others are probed as well.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How long a probe may stay unanswered after another server has answered, before its server counts as silent.
    /// </summary>
    private static readonly TimeSpan MaxLag = TimeSpan.FromMilliseconds(800);

    /// <summary>The shortest pause between two probes of a server, however many calls wait for it.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromMilliseconds(500);

    /// <summary>How often an active client checks again which servers are slow or silent.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>How long the result of a probe is trusted.</summary>
    private static readonly TimeSpan ResultLife = TimeSpan.FromSeconds(5);

    /// <summary>The longest wait for one probe, and for the probes before a request.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly KvRequest StatusRequest = new(HttpMethod.Get, "/_/cluster");

    private readonly TimeProvider _time = attempts.Time;

    /// <summary>The state of each server, by address. Also the lock for all fields.</summary>
    private readonly Dictionary<string, ProbeState> _states = [];
    private IReadOnlyList<SlowNode> _slowNodes = [];
    private long _refreshedAt = attempts.Time.GetTimestamp();

    /// <summary>
    /// Whether the client polls the cluster status elsewhere and passes it to <see cref="Note"/>, so that this class
    /// need not poll.
    /// </summary>
    public bool IsGivenStatuses { get; init; }

    /// <summary>
    /// A callback that looks for more servers. Called while a server is slow, or its answer is overdue.
    /// </summary>
    public Action? SearchServers { get; init; }

    /// <summary>Updates the list of slow nodes from a status that a server has sent.</summary>
    public void Note(Server source, StatusDigest status)
    {
        lock (_states)
        {
            StateOf(source).Node = status.Node;
            // A node without a majority cannot judge the others.
            if (status.IsReady) _slowNodes = status.SlowNodes;
        }
    }

    /// <returns>The cluster's reason; null if the server is not slow.</returns>
    public string? WhySlow(Server server)
    {
        lock (_states)
        {
            for (var i = 0; i < _slowNodes.Count; i++)
                if (_slowNodes[i].IsAt(server) || _slowNodes[i].Node == StateOf(server).Node)
                    return _slowNodes[i].Reason;
            return null;
        }
    }

    public TargetHealth HealthOf(Server server)
    {
        lock (_states)
        {
            if (AgeOf(StateOf(server).OvertakenAt) >= MaxLag) return TargetHealth.Silent;
            return WhySlow(server) is null ? TargetHealth.Good : TargetHealth.Slow;
        }
    }

    /// <summary>Whether the server has recently answered that it serves. Probes it in the background.</summary>
    public bool IsServing(Server server)
    {
        lock (_states)
        {
            var state = Probe(server, Period);
            return state is { IsServing: true, OvertakenAt: null } && AgeOf(state.EndedAt) < ResultLife;
        }
    }

    /// <summary>Probes a server that has not answered a request yet. Called repeatedly while that lasts.</summary>
    /// <returns>Whether to give up on the server: it is silent, and another one serves.</returns>
    public bool IsLost(Server server, IReadOnlyList<Server> servers)
    {
        Compare(server, servers);
        return HealthOf(server) == TargetHealth.Silent && servers.Any(IsServing);
    }

    /// <summary>
    /// Starts background probes if the servers' health has not been checked recently. Called whenever the client is
    /// used.
    /// </summary>
    public void Refresh(IReadOnlyList<Server> servers)
    {
        if (servers.Count < 2 || AgeOf(Volatile.Read(ref _refreshedAt)) < Period) return;
        lock (_states)
        {
            _refreshedAt = _time.GetTimestamp();
            foreach (var server in servers)
            {
                // A silent server may be back, and an unidentified one may be a slow node under another name.
                var state = StateOf(server);
                if (state.OvertakenAt is not null || (state.Node is null && _slowNodes.Count > 0))
                    Probe(server, MinPause);
            }
        }
        if (!IsGivenStatuses) Compare(FirstCandidate(servers) ?? servers[0], servers);
    }

    /// <summary>Probes before a request is sent, until it is known which server should get it.</summary>
    /// <param name="deadline">The deadline of the request, which keeps at least half of it.</param>
    public async Task ProbeFirstAsync(
        Func<IReadOnlyList<Server>> servers, TimeSpan deadline, CancellationToken cancellation)
    {
        var start = _time.GetTimestamp();
        var maxWait = deadline / 2 < MaxWait ? deadline / 2 : MaxWait;
        var hasWaited = false;
        while (maxWait - _time.GetElapsedTime(start) is var left && left > TimeSpan.Zero)
        {
            if (FirstCandidate(servers()) is not { } first) return;
            var pause = left < CheckInterval ? left : CheckInterval;
            if (RecentResultOf(first) is not { } age)
            {
                await Compare(first, servers()).WaitAtMostAsync(pause, _time, cancellation).ConfigureAwait(false);
                hasWaited = true;
                continue;
            }
            // If even the best server has just turned out to be slow, the owner gets a moment to find another.
            if (!hasWaited || SearchServers is null || WhySlow(first) is null || age >= MinPause) return;
            SearchServers();
            await Task.Delay(pause, _time, cancellation).ConfigureAwait(false);
        }
    }

    /// <returns>The best server that has not just failed a probe; null if all have.</returns>
    private Server? FirstCandidate(IReadOnlyList<Server> servers)
    {
        lock (_states)
        {
            Server? best = null;
            foreach (var server in servers)
            {
                var hasFailed = RecentResultOf(server) is not null && !StateOf(server).IsServing;
                if (!hasFailed && (best is null || HealthOf(server) < HealthOf(best))) best = server;
            }
            return best;
        }
    }

    /// <returns>The age of the result of the last probe; null if there is none that can be trusted.</returns>
    private TimeSpan? RecentResultOf(Server server)
    {
        lock (_states) return AgeOf(StateOf(server).EndedAt) is { } age && age < ResultLife ? age : null;
    }

    /// <summary>Probes a server, and all others once its answer is late.</summary>
    /// <returns>The probe of that server.</returns>
    private Task Compare(Server server, IReadOnlyList<Server> servers)
    {
        Task probe;
        lock (_states)
        {
            var state = Probe(server, MinPause);
            probe = state.Probe;
            var isLate = AgeOf(state.UnansweredSince) >= HeadStart;
            if (!isLate) return probe;
            foreach (var other in servers) Probe(other, MinPause);
        }
        SearchServers?.Invoke();
        return probe;
    }

    /// <summary>Starts a probe, unless one is running or has ended within the pause.</summary>
    private ProbeState Probe(Server server, TimeSpan pause)
    {
        var state = StateOf(server);
        if (!state.Probe.IsCompleted || AgeOf(state.EndedAt) < pause) return state;
        state.UnansweredSince ??= _time.GetTimestamp();
        using (ExecutionContext.SuppressFlow()) state.Probe = Task.Run(() => ProbeAsync(server, state));
        return state;
    }

    private async Task ProbeAsync(Server server, ProbeState state)
    {
        var start = _time.GetTimestamp();
        var reply = await AskAsync(server).ConfigureAwait(false);
        var status = reply is { Succeeded: true } ? StatusDigest.Parse(reply.Body) : null;
        lock (_states)
        {
            if (status is not null) Note(server, status);
            state.EndedAt = _time.GetTimestamp();
            // A node that refuses to show its status will also answer a request, if only with the same refusal.
            state.IsServing = status?.IsReady ?? reply is not null;
            // A server that fails quickly, as with a refused connection, keeps no call waiting.
            if (reply is not null || AgeOf(start) < MaxLag) state.UnansweredSince = state.OvertakenAt = null;
            if (!state.IsServing) return;
            foreach (var other in _states.Values)
                if (other.UnansweredSince is not null)
                    other.OvertakenAt ??= state.EndedAt;
        }
    }

    /// <returns>Null if no node gave a final answer.</returns>
    private async Task<KvReply?> AskAsync(Server server)
    {
        try
        {
            var attempt = await attempts.TryAsync(server, StatusRequest, MaxWait, CancellationToken.None)
                .ConfigureAwait(false);
            return (attempt as Attempt<KvReply>.Answered)?.Reply;
        }
        catch (ObjectDisposedException)
        {
            return null;
        }
    }

    private TimeSpan? AgeOf(long? timestamp) => timestamp is { } at ? _time.GetElapsedTime(at) : null;

    private ProbeState StateOf(Server server)
    {
        if (_states.TryGetValue(server.Address, out var state)) return state;
        if (_states.Count >= MaxServers) _states.Clear();
        return _states[server.Address] = new();
    }

    private sealed class ProbeState
    {
        /// <summary>The running probe, or the last one.</summary>
        public Task Probe { get; set; } = Task.CompletedTask;

        /// <summary>The node that last answered at this address.</summary>
        public string? Node { get; set; }

        public long? EndedAt { get; set; }

        public bool IsServing { get; set; }

        /// <summary>When the first of the unanswered probes began; null if there is none.</summary>
        public long? UnansweredSince { get; set; }

        /// <summary>
        /// When another server first answered while this server's probe was unanswered; null if none has.
        /// </summary>
        public long? OvertakenAt { get; set; }
    }
}
