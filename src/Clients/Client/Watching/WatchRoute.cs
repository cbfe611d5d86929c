using System.Collections.Concurrent;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>Keeps one watch away from slow and silent servers, as long as another server accepts it.</summary>
/// <param name="servers">The servers that the watch may use.</param>
internal sealed class WatchRoute(ServerProbes probes, Func<IReadOnlyList<Server>> servers, TimeProvider time)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a watch avoids moving to a server where it has failed, even if that server seems healthy.
    /// </summary>
    private static readonly TimeSpan FailureMemory = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Server, long> _failedAt = new();

    /// <param name="usual">The server whose turn it is.</param>
    public Server Choose(Server usual) => probes.HealthOf(usual) == TargetHealth.Good
        ? usual
        : BetterThan(usual).OrderByDescending(probes.IsServing).FirstOrDefault(usual);

    public void NoteFailure(Server server) => _failedAt[server] = time.GetTimestamp();

    /// <summary>Says why the watch has left this server.</summary>
    public string WhyLeft(Server server) =>
        probes.WhySlow(server) is { } reason ? $"the node is slow, because {reason}" : "the node answers late";

    /// <summary>Cancels the request that opens the watch if the server turns out to be silent.</summary>
    public IDisposable GuardOpening(Server server, CancellationTokenSource request) => probes.OverdueCalls.Watch(
        Attempts.UsualTime, overdue => servers() is [_, _, ..] all && probes.IsLost(server, all, overdue), request);

    /// <summary>Cancels the open stream once a better server is known to serve.</summary>
    public IDisposable GuardStream(Server server, CancellationTokenSource stream) =>
        probes.OverdueCalls.Watch(CheckInterval, _ => ShouldLeave(server), stream, CheckInterval);

    private bool ShouldLeave(Server server)
    {
        probes.Refresh(servers());
        return probes.HealthOf(server) != TargetHealth.Good && BetterThan(server).Any(probes.IsServing);
    }

    private IEnumerable<Server> BetterThan(Server server) =>
        servers().Where(other => probes.HealthOf(other) < probes.HealthOf(server) && !HasFailed(other));

    private bool HasFailed(Server server) =>
        _failedAt.TryGetValue(server, out var at) && time.GetElapsedTime(at) < FailureMemory;
}
