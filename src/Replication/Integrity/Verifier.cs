using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Integrity;

/// <summary>
/// Compares all replicas about once a day at a bounded rate, and whenever an operator asks for it. Only the node with
/// the lowest name runs the daily comparison.
/// </summary>
/// <param name="rate">Bytes per second that each replica reads in the background; 0: only on demand.</param>
/// <param name="isScrubbing">
/// Whether this node is scrubbing its disk. No background comparison begins meanwhile.
/// </param>
/// <param name="stop">Canceled when the node stops.</param>
internal sealed class Verifier(
    INodeState role, ReplicaSet replicas, OperationClock clock, Action<string, Exception> report, Replica replica,
    KeyMaintenance store, long rate, Func<bool> isScrubbing, ILogger log, CancellationToken stop)
{
    /// <summary>The time from the beginning of one comparison to that of the next.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromDays(1);

    /// <summary>The delay before the first comparison, which lets the first scrub begin before it.</summary>
    internal static readonly TimeSpan FirstPause = TimeSpan.FromMinutes(20);

    /// <summary>
    /// The delay after a comparison that was incomplete or could not begin, and the minimum between two background
    /// comparisons.
    /// </summary>
    internal static readonly TimeSpan ShortPause = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private Task<bool> _running = Task.FromResult(true);
    private volatile ReplicaComparison? _current;
    private DateTimeOffset _began;
    private volatile VerificationStatus? _last;

    /// <summary>The comparison in progress, or the last one; null if there was none.</summary>
    public VerificationStatus? Status => _current?.Status(_began) ?? _last;

    /// <summary>What the last completed comparison found wrong; null if it found nothing.</summary>
    public string? Alarm { get; private set; }

    /// <summary>Starts a comparison. If one is already running, raises its rate to at least the given one.</summary>
    /// <returns>The reason for a refusal; null if a comparison is now in progress.</returns>
    public string? Begin(long bytesPerSecond)
    {
        if (!role.HasVote) return $"{replicas.Self} has no vote: ask another node.";
        var quorum = replicas.Quorum;
        if (quorum.IsJoint) return "The voters are being changed: compare the replicas once that is done.";
        lock (_gate)
        {
            if (_current is { } current)
            {
                current.Rate = Math.Max(current.Rate, bytesPerSecond);
                return null;
            }
            _began = clock.Time.GetUtcNow();
            _current = new(role, replicas.CountedBy(quorum), clock, store.RepairAsync, replica.Store.Count)
            {
                Rate = bytesPerSecond,
                IsOutdated = () => replicas.Quorum.ConfigurationEpoch != quorum.ConfigurationEpoch,
            };
            _running = RunAsync(_current, clock.Time.GetTimestamp());
            return null;
        }
    }

    /// <summary>Completes when no comparison is in progress.</summary>
    public Task Running => _running;

    /// <summary>Begins a comparison when one is due, until the node stops.</summary>
    public async Task RunAsync()
    {
        for (var pause = FirstPause; rate > 0 && !stop.IsCancellationRequested;)
        {
            await clock.PauseAsync((int)pause.TotalMilliseconds, stop);
            if (stop.IsCancellationRequested) break;
            pause = ShortPause;
            var isMine = replicas.Links.Min(link => link.Node) == replicas.Self;
            if (!isMine || isScrubbing() || Begin(rate) is not null) continue;
            var began = clock.Time.GetTimestamp();
            var left = await _running ? Interval - clock.Time.GetElapsedTime(began) : ShortPause;
            pause = left > ShortPause ? left : ShortPause;
        }
    }

    /// <returns>Whether all keys were compared.</returns>
    private async Task<bool> RunAsync(ReplicaComparison comparison, long began)
    {
        await Task.Yield(); // the caller does not wait for the disk
        string? problem = null;
        try
        {
            await comparison.RunAsync(FindStart(), stop);
        }
        catch (IOException e)
        {
            problem = e.Message;
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
        catch (Exception e)
        {
            // The comparison must end, or no other could begin.
            problem = "an unexpected error occurred: see the node's log";
            if (!stop.IsCancellationRequested) report("comparing the replicas", e);
        }
        if (stop.IsCancellationRequested) problem = $"{replicas.Self} stopped";
        var result = comparison.Status(_began) with { Ended = clock.Time.GetUtcNow(), Problem = problem };
        if (problem is null) result = result with { Progress = 1 };
        Alarm = Differences(result) ?? (problem is null ? null : Alarm);
        Report(result, clock.Time.GetElapsedTime(began).TotalSeconds);
        _last = result;
        lock (_gate) _current = null;
        return problem is null;
    }

    private string? FindStart()
    {
        try
        {
            return (replica.Store as RocksStore)?.FindStartOfPass();
        }
        catch (StoreException e)
        {
            replica.Fail(e); // a row that cannot be read ends the node
            throw;
        }
    }

    private void Report(VerificationStatus result, double seconds)
    {
        if (stop.IsCancellationRequested) return;
        if (result.Problem is { } problem)
            Log.NotVerified(log, replicas.Self, Differences(result) is { } found ? $"{problem}; {found}" : problem);
        else if (Differences(result) is { } differences)
            Log.ReplicasDiffer(log, replicas.Self, result.Keys, seconds, differences);
        else Log.Verified(log, replicas.Self, result.Keys, seconds);
    }

    private static string? Differences(VerificationStatus result)
    {
        if (result.Different == 0) return null;
        var nodes = result.Found.SelectMany(found => found.Nodes).Distinct().Order().ToArray();
        var where = nodes.Length == 0 ? "" : $" on {string.Join(" and ", nodes)}";
        var keys = result.Different == 1 ? "1 key" : $"{result.Different} keys";
        return $"wrong entries were found{where} ({keys}, {result.Repaired} repaired): check memory and disk there;"
            + " 'verification' in /_/cluster names the keys";
    }
}
