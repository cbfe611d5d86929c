using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Examines all rows of a peer in the order of their keys, in which both disks read and write them in sequence (rule
/// R117). Ranges that this replica has already are passed by their digests. So the position need not be stored: after
/// a restart the pass begins again, and soon reaches it.
/// </summary>
/// <remarks>
/// Ingesting the peer's files would overwrite the promises and newer entries of a disk that already votes.
/// </remarks>
/// <param name="fetch">Fetches and repairs rows as catch-up usually does; returns false if one is left.</param>
internal sealed class SortedCopy(
    IReplicaLink link, Replica replica, ClusterContext cluster, CatchUpPace pace,
    Func<IReadOnlyCollection<ChangedKey>, CancellationToken, Task<bool>> fetch)
{
    /// <summary>The last change of the peer before the first row was read.</summary>
    private long? _began;
    private string? _after;
    private bool _isDone;
    private int _triesOfAll = PeerRequest.Heads.TriesOfAll;
    private long _configuration;

    /// <summary>Rows in one page. The simulation uses fewer.</summary>
    public int PageRows { get; init; } = Limits.PageKeys;

    /// <inheritdoc cref="PeerCatchUp.HasTurn"/>
    public Func<bool> HasTurn { get; init; } = () => true;

    /// <summary>Rows of the peer so far.</summary>
    public long Examined { get; private set; }

    /// <param name="configuration">The configuration epoch in which rows are fetched and stored (rule R45).</param>
    /// <returns>
    /// The change of the peer up to which all were examined: 0 if its disk is read faster in the order of the changes.
    /// Null if the pass was interrupted; the next call continues it.
    /// </returns>
    public async Task<long?> RunAsync(long configuration, CancellationToken cancellation)
    {
        for (_configuration = configuration; !_isDone; cancellation.ThrowIfCancellationRequested())
        {
            var (step, request) = (pace.Begin(), new PeerRequest.Heads(_after, PeerRequest.Heads.Pages * PageRows)
            {
                MayCoverAll = _after is null && _triesOfAll-- > 0,
            });
            var asking = AskAsync(request);
            var own = HandoverScan.Heads(replica.Store, request).Of;
            if (await asking.WaitAsync(cancellation) is not PeerReply.Heads theirs) return null;
            if (request.MayCoverAll && theirs.Of != own) continue;
            if (_began is null && !theirs.IsSorted && !(theirs.Of == own && own.Last is null)) return 0;
            _began ??= theirs.LastChange;
            await RestAsync(step, theirs.Of.Rows, [], cancellation);
            if (theirs.Of == own) Advance(own.Rows, own.Last);
            else if (!await CopyAsync(theirs.Of.Last, cancellation)) return null;
        }
        return _began;
    }

    /// <summary>Copies pages up to a key, and beyond it for as long as most of their rows are missing here.</summary>
    private async Task<bool> CopyAsync(string? end, CancellationToken cancellation)
    {
        for (var asking = AskForPageAsync(_after); asking is not null;)
        {
            var step = pace.Begin();
            if (!HasTurn()) return false;
            if (await asking.WaitAsync(cancellation) is not PeerReply.Copied(var held, var last)) return false;
            var missing = Missing(held);
            var continues = last is not null && (KeySpan.IsBelow(last, end) || 2 * missing.Count > held.Count);
            asking = continues ? AskForPageAsync(last) : null; // the peer reads it while this one is stored
            if (!await StoreAsync(missing, cancellation)) return false;
            Advance(held.Count, last);
            await RestAsync(step, held.Count, missing, cancellation);
        }
        return true;
    }

    /// <summary>It may leave a few rows that this replica has; the acceptor ignores those.</summary>
    private List<Request.Accept> Missing(IReadOnlyCollection<Request.Accept> theirs)
    {
        if (theirs.Count == 0) return [];
        var own = new Dictionary<Key, (long Epoch, Ballot Accepted)>();
        HandoverScan.VisitAccepted(
            replica.Store, _after, theirs.Count, head => own[head.Key] = (head.Epoch, head.Accepted));
        return [.. theirs.Where(row =>
            !own.TryGetValue(row.Key, out var head) || head.Epoch != row.Epoch || head.Accepted < row.Ballot)];
    }

    private async Task<bool> StoreAsync(List<Request.Accept> rows, CancellationToken cancellation)
    {
        if (rows.Count == 0) return true;
        // Terms of this node would otherwise stay below the floors of a peer that has used many more.
        cluster.Terms.Observe(rows.Max(row => row.Ballot));
        return await replica.AcceptAllAsync(rows, _configuration)
            || await fetch([.. rows.Select(row => new ChangedKey(0, row.Key, row.Ballot))], cancellation);
    }

    private void Advance(int rows, string? last) => (Examined, _after, _isDone) = (Examined + rows, last, last is null);

    private Task RestAsync(
        CatchUpPace.Step step, int examined, List<Request.Accept> fetched, CancellationToken cancellation)
    {
        var bytes = fetched.Sum(row => (long)row.Entry.Bytes);
        var pause = pace.After(step) + pace.After(examined, fetched.Count, bytes, factor: 1);
        return pause == 0 ? Task.CompletedTask : cluster.Clock.PauseAsync(pause, cancellation);
    }

    private Task<PeerReply> AskForPageAsync(string? after) =>
        AskAsync(new PeerRequest.Copy(after, Math.Min(PageRows, pace.StepRecords)));

    private Task<PeerReply> AskAsync(PeerRequest request) =>
        link.AskAsync(request with { ConfigurationEpoch = _configuration });
}
