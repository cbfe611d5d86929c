using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Deletion;

/// <summary>
/// Finds ranges of consecutive deleted keys in the background, and proves that the deletions are chosen, so that
/// listings can skip those ranges (rule R64).
/// </summary>
internal sealed class RunFinder(
    Replica replica, INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock,
    QuorumPage quorumPages)
{
    /// <summary>
    /// Milliseconds between searches while keys are being deleted. A listing still has to scan the keys that were
    /// deleted within about this time.
    /// </summary>
    private const int BusyPause = 20;

    /// <summary>The number of searches without a newly deleted key after which the longer pause applies.</summary>
    private const int BusyRounds = 50;
    private const int IdlePause = 500;

    /// <summary>
    /// The longest wait for expiries to end, in milliseconds. It is bounded, because keys may keep expiring forever.
    /// </summary>
    private const int MaxDeferral = 3000;

    private readonly QuorumScan _scan = new(replicas, terms, clock, quorumPages);

    /// <param name="isExpiring">
    /// Whether many keys are expiring. The nodes delete them out of order, so runs stay short until all are gone, and
    /// searching for runs would take 25% of the time.
    /// </param>
    public async Task RunAsync(Func<bool> isExpiring, CancellationToken cancellation)
    {
        for (var idle = BusyRounds; !cancellation.IsCancellationRequested;)
        {
            for (var waited = 0; waited < MaxDeferral && isExpiring(); waited += IdlePause)
                await clock.PauseAsync(IdlePause, cancellation);
            idle = await RunOnceAsync(cancellation) ? 0 : Math.Min(idle + 1, BusyRounds);
            await clock.PauseAsync(idle < BusyRounds ? BusyPause : IdlePause, cancellation);
        }
    }

    /// <returns>False if there was no deleted key to search around, or no majority to ask.</returns>
    internal async Task<bool> RunOnceAsync(CancellationToken cancellation)
    {
        if (!role.HasVote || !replicas.ReachesMajority) return false;
        var hints = replica.Runs.TakeHints();
        foreach (var hint in hints.Where(hint => !replica.Runs.Contains(hint)))
        {
            await ExtendAsync(new(new(hint.Text, null), Descending: false, ShowsSystem: true), cancellation);
            await ExtendAsync(new(new("", KeySpan.Above(hint.Text)), Descending: true, true), cancellation);
        }
        return hints.Length > 0;
    }

    /// <summary>
    /// Records runs of deleted keys in one direction, up to the first key with a value. Known runs are skipped.
    /// </summary>
    private async Task ExtendAsync(KeySelection keys, CancellationToken cancellation)
    {
        var runs = replica.Runs;
        while (!cancellation.IsCancellationRequested)
        {
            runs.BeginProof();
            var request = new PeerRequest.Rows(keys, Values: 1) { SkipsHistories = true };
            var page = replica.TryRead(store => ReplicaScan.Rows(store, runs, request, DeletedRuns.LongestRun));
            if (page is null) return;
            var span = keys.Span.UpTo(page.End, keys.Descending);
            var deleted = page.Keys.Where(row => !row.HasValue).Select(row => row.Key).ToList();
            if (deleted.Count < runs.ShortestRun && !runs.Touches(span)) return;

            // Only chosen deletions may be skipped. Otherwise a listing could miss a value that a later read still
            // returns (rule R64).
            var (absent, histories) = await _scan.ProveAbsentAsync(deleted);
            var unproven = page.Keys.Select(row => row.Key).Where(key => !absent.Contains(key));
            runs.EndProof(span, deleted, unproven, hasHistories: histories.Count > 0);
            if (page.End is not { } end || deleted.Count < page.Keys.Count) return;
            if (absent.Count == 0 && deleted.Count > 0) return; // the other replicas are behind, or do not answer
            keys = keys with { Span = keys.Span.Beyond(end, keys.Descending) };
        }
    }
}
