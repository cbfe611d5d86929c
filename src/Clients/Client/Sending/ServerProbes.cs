using System.Collections.Concurrent;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// Finds the servers that an HTTP client should avoid, by asking for their status. A server is <i>slow</i> if the
/// cluster says so; <see cref="NodeHealth{TNode}"/> decides whether it is <i>silent</i>.
/// </summary>
/// <remarks>A probe only reads, and goes only to servers that the caller may use.</remarks>
internal sealed class ServerProbes
{
    /// <summary>The most names of nodes to keep. In containers, addresses keep changing.</summary>
    private const int MaxServers = 256;

    /// <summary>How long a probe may stay unanswered after another server has answered.</summary>
    private static readonly TimeSpan MaxLag = TimeSpan.FromMilliseconds(800);

    /// <summary>How long a first request waits for <see cref="SearchServers"/> if its best server is slow.</summary>
    private static readonly TimeSpan SearchTime = TimeSpan.FromMilliseconds(500);

    /// <summary>How often an active client checks again which servers are slow or silent.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(2);

    /// <summary>How long the result of a probe is trusted.</summary>
    private static readonly TimeSpan ResultLife = TimeSpan.FromSeconds(5);

    /// <summary>The longest wait for one probe, and for the probes before a request.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);
    private static readonly KvRequest StatusRequest = new(HttpMethod.Get, "/_/cluster");

    private readonly Attempts _attempts;
    private readonly TimeProvider _time;

    /// <summary>The node that last answered at each address.</summary>
    private readonly ConcurrentDictionary<string, string?> _nodeAt = new();
    private volatile IReadOnlyList<SlowNode> _slowNodes = [];
    private long _refreshedAt;

    public ServerProbes(Attempts attempts)
    {
        _attempts = attempts;
        _time = attempts.Time;
        _refreshedAt = _time.GetTimestamp();
        Health = new(ProbeAsync, MaxLag, _time);
    }

    public NodeHealth<Server> Health { get; }

    public OverdueCalls OverdueCalls => _attempts.OverdueCalls;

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
        if (_nodeAt.Count >= MaxServers) _nodeAt.Clear();
        _nodeAt[source.Address] = status.Node;
        // A node without a majority cannot judge the others.
        if (status.IsReady) _slowNodes = status.SlowNodes;
    }

    /// <returns>The cluster's reason; null if the server is not slow.</returns>
    public string? WhySlow(Server server)
    {
        var slowNodes = _slowNodes;
        for (var i = 0; i < slowNodes.Count; i++)
            if (slowNodes[i].IsAt(server) || slowNodes[i].Node == _nodeAt.GetValueOrDefault(server.Address))
                return slowNodes[i].Reason;
        return null;
    }

    public TargetHealth HealthOf(Server server)
    {
        if (Health.IsSilent(server)) return TargetHealth.Silent;
        return WhySlow(server) is null ? TargetHealth.Good : TargetHealth.Slow;
    }

    /// <summary>Whether the server has recently answered that it serves. Probes it in the background.</summary>
    public bool IsServing(Server server)
    {
        _ = Health.ProbeAsync(server, Period);
        return RecentProbeOf(server)?.Result == ProbeResult.Serves && !Health.IsOvertaken(server);
    }

    /// <summary>Probes a server whose answer is overdue. Called repeatedly while that lasts.</summary>
    /// <returns>Whether to give up on the server: it is silent, and another one serves.</returns>
    public bool IsLost(Server server, IReadOnlyList<Server> servers, TimeSpan overdue)
    {
        Compare(server, servers, overdue);
        return Health.IsSilent(server) && servers.Any(IsServing);
    }

    /// <summary>
    /// Starts background probes if the servers' health has not been checked recently. Called whenever the client is
    /// used.
    /// </summary>
    public void Refresh(IReadOnlyList<Server> servers)
    {
        if (servers.Count < 2 || _time.GetElapsedTime(Volatile.Read(ref _refreshedAt)) < Period) return;
        Volatile.Write(ref _refreshedAt, _time.GetTimestamp());
        // A silent server may be back, and an unidentified one may be a slow node under another name.
        foreach (var server in servers)
            if (Health.IsOvertaken(server) || (_slowNodes.Count > 0 && !_nodeAt.ContainsKey(server.Address)))
                _ = Health.ProbeAsync(server);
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
            if (RecentProbeOf(first) is not var (_, age))
            {
                Compare(first, servers());
                await Health.ProbeAsync(first).WaitAtMostAsync(pause, _time, cancellation).ConfigureAwait(false);
                hasWaited = true;
                continue;
            }
            // If even the best server has just turned out to be slow, the owner gets a moment to find another.
            if (!hasWaited || SearchServers is null || WhySlow(first) is null || age >= SearchTime) return;
            SearchServers();
            await Task.Delay(pause, _time, cancellation).ConfigureAwait(false);
        }
    }

    /// <returns>The best server that has not just failed a probe; null if all have.</returns>
    private Server? FirstCandidate(IReadOnlyList<Server> servers)
    {
        Server? best = null;
        foreach (var server in servers)
        {
            var hasFailed = RecentProbeOf(server) is { Result: not ProbeResult.Serves };
            if (!hasFailed && (best is null || HealthOf(server) < HealthOf(best))) best = server;
        }
        return best;
    }

    /// <returns>The last probe; null if there is none that can still be trusted.</returns>
    private (ProbeResult Result, TimeSpan Age)? RecentProbeOf(Server server) =>
        Health.LastProbeOf(server) is { } last && last.Age < ResultLife ? last : null;

    private void Compare(Server server, IReadOnlyList<Server> servers, TimeSpan overdue = default)
    {
        if (Health.Compare(server, servers, overdue)) SearchServers?.Invoke();
    }

    private async Task<ProbeResult> ProbeAsync(Server server)
    {
        var start = _time.GetTimestamp();
        try
        {
            var attempt = await _attempts.TryAsync(server, StatusRequest, MaxWait, CancellationToken.None)
                .ConfigureAwait(false);
            if (attempt is not Attempt<KvReply>.Answered(var reply, _))
                return _time.GetElapsedTime(start) < MaxLag ? ProbeResult.Refuses : ProbeResult.Silent;

            // A node that refuses to show its status will also answer a request, if only with the same refusal.
            if (!reply.Succeeded) return ProbeResult.Serves;
            var status = StatusDigest.Parse(reply.Body);
            Note(server, status);
            return status.IsReady ? ProbeResult.Serves : ProbeResult.Refuses;
        }
        catch (ObjectDisposedException)
        {
            return ProbeResult.Refuses;
        }
    }
}
