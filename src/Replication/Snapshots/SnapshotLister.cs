using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// Serves snapshot listings and counts: joins an aligned cut, and reads each page from one of its snapshots (rules R203
/// and R204). All state of a listing is in its cursor, so any node can serve the next page.
/// </summary>
internal sealed class SnapshotLister(
    ReplicaSet replicas, OperationClock clock, SnapshotReader backups, SharedCuts cuts, KeyLister lister)
    : ISnapshotListings
{
    /// <summary>Milliseconds before another node is asked for a cut.</summary>
    private const int RetryPause = 50;

    private const string TooMany =
        "Too many snapshot listings are unfinished. Read each to its last page, or wait until the unused ones expire.";

    private static readonly SnapshotPage Expired = new SnapshotPage.Failed(
        $"The snapshot of this listing has expired: no page was requested for {ReplicaSnapshots.MaxIdle} s, or its "
        + "nodes restarted or needed the disk space. Start the listing again, without a cursor.");

    private readonly ListingPace _pace = new(clock.Time);

    public async Task<(ListingCursor? Start, string? Problem)> BeginAsync(
        ListQuery query, string? reader, CancellationToken cancellationToken)
    {
        var deadline = clock.Deadline;
        if (!await backups.MayServeAsync()) return (null, backups.Refusal.Reason);

        // A snapshot is read without a clock, so values that are overdue by now must be deleted first (rule R25).
        await lister.ExpireAsync(KeySelection.Of(query), clock.Now + (clock.Timing.Operation / 4), cancellationToken);
        var problem = "The nodes did not take it in time.";
        for (var turn = 0; !clock.IsPast(deadline);)
        {
            var reply = await JoinAsync(new(CutIds.CallerOf(reader)), turn, deadline).WaitAsync(cancellationToken);
            if (reply is PeerReply.Joined(var id, var holders))
                return id == 0 ? (null, TooMany) : (new(id, holders.Bits, ""), null);
            if (reply is null) break;
            problem = CutChain.ProblemOf(reply);

            // A busy voter is asked again. Two that make cuts would use up each other's pauses of writes.
            if (reply is not PeerReply.Unreachable) continue;
            turn++;
            await clock.PauseAsync(RetryPause, cancellationToken);
            if (!await backups.MayServeAsync()) return (null, backups.Refusal.Reason);
        }
        return (null, $"No snapshot could be taken. {problem}");
    }

    public async Task<SnapshotPage> ReadAsync(
        ListQuery query, ListingCursor cursor, CancellationToken cancellationToken)
    {
        if (!await backups.MayServeAsync()) return backups.Refusal;
        var holders = replicas.Links.Where(link => new NodeSet(cursor.Holders).Contains(link.Node)).ToArray();
        var isExpired = true;
        foreach (var holder in holders.OrderBy(link => !link.IsReachable || replicas.Avoids(link)))
        {
            var (page, isLost) = await TryReadAsync(holder.Node, query, cursor, cancellationToken);
            isExpired &= isLost || !holder.IsReachable; // the holders are a majority, so one of them has answered
            if (page is null) continue;

            // A listing of one page has given its client no cursor, so no request can follow.
            if (page.End.Cursor is null && cursor.Bound == "") backups.Release(cursor.Cut, new(cursor.Holders));
            else Renew(holders, new(cursor.Cut, IsFinished: page.End.Cursor is null));
            return page;
        }
        return isExpired && cursor.Bound != ""
            ? Expired
            : new SnapshotPage.Unavailable("No node that has the snapshot of this listing answers.");
    }

    /// <summary>
    /// Asks a voter for a cut. All nodes try the voters in the same order, so that they share its pauses of writes.
    /// </summary>
    /// <returns>Null if there is no reply by the deadline.</returns>
    private async Task<PeerReply?> JoinAsync(PeerRequest.JoinCut request, int turn, Deadline deadline)
    {
        var voters = replicas.Links.Where(link => link.IsVoting)
            .OrderBy(link => (replicas.Unfit.Contains(link.Node) || !link.HasRoom, link.Node)).ToArray();
        var done = new TaskCompletionSource<PeerReply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = clock.At(deadline, () => done.TrySetResult(null));
        if (voters.ElementAtOrDefault(turn % Math.Max(1, voters.Length)) is { } peer && peer.Node != replicas.Self)
            peer.Send(request, reply => done.TrySetResult(reply));
        else
            cuts.Join(request, reply => done.TrySetResult(reply));
        return await done.Task;
    }

    /// <summary>
    /// Reads a page from one replica's snapshot. Like any page, it ends early once it is large, or after half the
    /// operation timeout.
    /// </summary>
    /// <returns>The page; otherwise null, and whether the replica no longer has the snapshot.</returns>
    private async Task<(SnapshotPage.Read? Page, bool IsLost)> TryReadAsync(
        NodeId holder, ListQuery query, ListingCursor cursor, CancellationToken cancellation)
    {
        var enough = clock.Now + (clock.Timing.Operation / 2);
        var isCount = query.Mode == ListMode.Count;
        var records = new BackupRecords();
        var count = 0L;
        KeySelection? rest = SelectionOf(query, cursor);
        for (var isFirst = true; rest is { } keys; isFirst = false)
        {
            cancellation.ThrowIfCancellationRequested();
            var began = clock.Time.GetTimestamp();
            var merge = new SnapshotMerge(replicas, clock, cursor.Cut, NodeSet.Of(holder)) { IsListing = true };
            var limit = isCount ? Limits.PageKeys : query.Limit - (int)count;
            if (await merge.ReadAsync(keys, limit, installs: false, skipsDeleted: !isFirst && !isCount) is not { } part)
                return (null, merge.IsLost);
            if (!isCount) records.Add(part.Records);
            count += part.Records.Totals.Keys;
            rest = part.Rest;
            if (part.IsBusy && rest is not null) await _pace.RestAsync(clock.Time.GetElapsedTime(began));
            if ((!isCount && count == query.Limit) || records.Bytes >= Limits.PageBytes || clock.Now >= enough) break;
        }
        var next = rest is { Span: { IsEmpty: false } span }
            ? cursor with { Bound = query.Descending ? span.To! : span.From }
            : null;
        return (new(records, new(next?.ToText(query), HighestRevision: 0, Disputed: 0)) { Count = count }, false);
    }

    /// <summary>The keys that remain to be read. The cursor comes from a client, so it may only narrow them.</summary>
    private static KeySelection SelectionOf(ListQuery query, ListingCursor cursor)
    {
        var keys = KeySelection.Of(query);
        return cursor.Bound == "" ? keys : keys with { Span = keys.Span.Beyond(cursor.Bound, query.Descending) };
    }

    private static void Renew(IReplicaLink[] holders, PeerRequest.Renew request)
    {
        foreach (var holder in holders) holder.Send(request, _ => { });
    }
}
