using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Copies a peer's rows in key order, so that both disks read and write sequentially (rule R117). Ranges with equal
/// digests are skipped. The position therefore need not be stored: after a restart, the copy soon reaches it again.
/// </summary>
/// <remarks>
/// Ingesting the peer's files would overwrite the promises and newer entries of a disk that already votes.
/// </remarks>
/// <param name="fetch">Fetches and repairs rows through ordinary catch-up; returns false if any row failed.</param>
internal sealed class SortedCopy(
    IReplicaLink link, Replica replica, ReplicaSet replicas, ITermSource terms, OperationClock clock, CatchUpPace pace,
    Func<IReadOnlyCollection<ChangedKey>, CancellationToken, Task<bool>> fetch)
{
    /// <summary>The peer's last change number before the first row was read.</summary>
    private long? _began;
    private string? _after;
    private bool _isDone;
    private int _triesOfAll = PeerRequest.Heads.TriesOfAll;
    private long _configuration;

    /// <summary>Whether a <see cref="CensusComparison"/> has failed, so that ranges must be compared.</summary>
    private bool _needsRanges;

    /// <summary>Rows in one page. The simulation uses fewer.</summary>
    public int PageRows { get; init; } = Limits.PageKeys;

    /// <inheritdoc cref="PeerCatchUp.HasTurn"/>
    public Func<bool> HasTurn { get; init; } = () => true;

    /// <summary>The number of the peer's rows examined so far.</summary>
    public long Examined { get; private set; }

    /// <summary>Runs or resumes the copy.</summary>
    /// <param name="configuration">The configuration epoch in which rows are fetched and stored (rule R45).</param>
    /// <returns>
    /// The peer's change number up to which everything was examined; 0 if its disk is faster to read in the order of
    /// changes. Null if the copy was interrupted; the next call continues it.
    /// </returns>
    public async Task<long?> RunAsync(long configuration, CancellationToken cancellation)
    {
        for (_configuration = configuration; !_isDone; cancellation.ThrowIfCancellationRequested())
        {
            var step = pace.Begin();
            var request = new PeerRequest.Heads(_after, PeerRequest.Heads.Pages * PageRows)
            {
                MayCoverAll = _after is null && _triesOfAll-- > 0,
            };
            var asking = AskAsync(request);
            var own = HandoverScan.Heads(replica.Store, request).Of;
            if (await asking.WaitAsync(cancellation) is not PeerReply.Heads theirs) return null;
            if (request.MayCoverAll && theirs.Of != own)
            {
                if (await FindDifferencesAsync(request, theirs, cancellation) is not { } differing) continue;

                // The peer's changes count as examined only once the keys that differ are stored here (rule R160).
                return await fetch(differing, cancellation) ? theirs.LastChange : null;
            }
            var isEqualToTheEnd = theirs.Of == own && own.Last is null;
            if (_began is null && !theirs.IsSorted && !isEqualToTheEnd) return 0;

            // Keep the number from the first page. A later change may be to a key that the pass has already left
            // behind, and must still be pulled (rule R117).
            _began ??= theirs.LastChange;
            await RestAsync(step, theirs.Of.Rows, [], cancellation);
            if (theirs.Of == own) Advance(own.Rows, own.Last);
            else if (!await CopyAsync(theirs.Of.Last, cancellation)) return null;
        }
        return _began;
    }

    /// <summary>Finds the peer's rows that differ from this replica's without a scan; null if that fails.</summary>
    private async Task<List<ChangedKey>?> FindDifferencesAsync(
        PeerRequest.Heads request, PeerReply.Heads theirs, CancellationToken cancellation)
    {
        if (_needsRanges) return null;
        var comparison = new CensusComparison(
            replica, replicas, clock, request with { ConfigurationEpoch = _configuration }, PageRows);
        var result = await comparison.FindDifferencesAsync([(link, theirs)], cancellation);
        _needsRanges = result.NeedsRanges;
        return result.Differences;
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

    /// <summary>
    /// Selects the rows of a peer's page that this replica lacks. The result may include a few that it has, which the
    /// acceptor ignores.
    /// </summary>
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
        // Keep this node's ballots up with the peer's, or the peer's floor would reject this node's next prepares.
        terms.Observe(rows.Max(row => row.Ballot));
        if (await replica.AcceptAllAsync(rows, _configuration)) return true;

        // A fetch compares only ballots, so it must wait until this replica has installed a clear that it missed.
        return rows.TrueForAll(row => row.Epoch <= terms.Epoch)
            && await fetch([.. rows.Select(row => new ChangedKey(0, row.Key, row.Ballot))], cancellation);
    }

    private void Advance(int rows, string? last)
    {
        Examined += rows;
        _after = last;
        _isDone = last is null;
    }

    private Task RestAsync(
        CatchUpPace.Step step, int examined, List<Request.Accept> fetched, CancellationToken cancellation)
    {
        var bytes = fetched.Sum(row => (long)row.Entry.Bytes);
        var pause = pace.After(step) + pace.After(examined, fetched.Count, bytes, factor: 1);
        return pause == 0 ? Task.CompletedTask : clock.PauseAsync(pause, cancellation);
    }

    private Task<PeerReply> AskForPageAsync(string? after) =>
        AskAsync(new PeerRequest.Copy(after, Math.Min(PageRows, pace.StepRecords)));

    private Task<PeerReply> AskAsync(PeerRequest request) =>
        link.AskAsync(request with { ConfigurationEpoch = _configuration });
}
