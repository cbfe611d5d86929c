using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// Serves a point-in-time backup: has a majority take snapshots together (a cut), and reads them page by page. All
/// state of a backup is in its cursor, so any node can serve the next page.
/// </summary>
internal sealed class SnapshotReader(
    Refusals refusals, ReplicaSet replicas, OperationClock clock, Seeds seeds, Replica replica)
{
    /// <summary>Milliseconds before the next try.</summary>
    private const int RetryPause = 100;

    /// <summary>The longest pause between pages, in milliseconds. A page that took longer was mostly waiting.</summary>
    private const int LongestThrottle = 200;

    public CutChain Chain { get; } = new(replicas, clock, replica);

    /// <summary>The answer of a node that <see cref="MayServeAsync">may not serve</see>.</summary>
    public SnapshotPage.Unavailable Refusal => new(refusals.NoVote?.Reason ?? Refusals.NoAnswer);

    /// <inheritdoc cref="INodeStore.ReadSnapshotAsync"/>
    public async Task<SnapshotPage> ReadAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellation, string? reader = null)
    {
        var isFirst = cursor is null;
        if (cursor is null)
        {
            (cursor, var problem) = await CutAsync(reader, cancellation);
            if (cursor is null) return problem is null ? Refusal : new SnapshotPage.Failed(problem);
        }
        else if (!await MayServeAsync())
        {
            return Refusal; // the snapshots may still be read from another node
        }
        var began = clock.Time.GetTimestamp();
        var merge = new SnapshotMerge(replicas, clock, cursor.Cut, new(cursor.Nodes));
        var page = await merge.ReadAsync(SelectionOf(prefix, cursor), limit, installs: isFirst);
        var next = page is null ? null : Next(prefix, cursor, page.Rest);
        if (next is not null && page!.IsBusy) await ThrottleAsync(clock.Time.GetElapsedTime(began));
        // Only the first response gives the client the cut's id, so an abandoned first page must release the cut.
        var isAbandoned = isFirst && cancellation.IsCancellationRequested;
        if (next is null || isAbandoned) Release(cursor.Cut, new(cursor.Nodes));
        if (isAbandoned) throw new OperationCanceledException(cancellation);
        if (page is null) return new SnapshotPage.Failed(merge.Problem!);
        return new SnapshotPage.Read(page.Records, new(next?.ToString(), page.HighestRevision, page.Disputed));
    }

    public async Task<bool> MayServeAsync() =>
        refusals.NoVote is null
        && (replicas.ReachesMajority || await replicas.AwaitMajorityAsync(clock.Deadline));

    /// <summary>
    /// The keys that remain to be read. The cursor comes from a client, so it may only narrow what the prefix allows.
    /// </summary>
    private static KeySelection SelectionOf(string prefix, SnapshotCursor cursor)
    {
        if (prefix == "" && cursor.InApplications) prefix = Applications.Prefix;
        return new(
            KeySpan.OfPrefix(prefix).Beyond(cursor.From, descending: false), Descending: false,
            ShowsSystem: Applications.Contain(prefix));
    }

    private static SnapshotCursor? Next(string prefix, SnapshotCursor cursor, KeySelection? rest) =>
        rest is { } more ? cursor with { From = more.Span.From }
        : prefix == "" && !cursor.InApplications ? cursor with { InApplications = true, From = "" }
        : null;

    /// <summary>Pauses for as long as the last page took, so that a backup leaves half the time to clients.</summary>
    private Task ThrottleAsync(TimeSpan worked) => Task.Delay(
        TimeSpan.FromMilliseconds(Math.Min(Math.Ceiling(worked.TotalMilliseconds), LongestThrottle)), clock.Time);

    /// <summary>Has a majority take snapshots of one instant, and retries until the deadline.</summary>
    /// <returns>The backup's first cursor, or why the cut failed; neither if no majority is reachable.</returns>
    private async Task<(SnapshotCursor? Start, string? Problem)> CutAsync(
        string? reader, CancellationToken cancellation)
    {
        var deadline = clock.Deadline;
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            if (!await MayServeAsync()) return default;
            var (start, problem) = await TryCutAsync(reader);
            if (start is not null || clock.IsPast(deadline)) return (start, problem);
            await clock.PauseAsync(RetryPause, cancellation);
        }
    }

    private async Task<(SnapshotCursor? Start, string? Problem)> TryCutAsync(string? reader)
    {
        var quorum = replicas.Quorum;
        var turn = seeds.Next();
        var chain = replicas.SmallestQuorum(quorum, link => link.HasRoom || link.Node == replicas.Self, turn)
            ?? replicas.SmallestQuorum(quorum, _ => true, turn);
        if (chain is not { } nodes) return default;
        var id = CutIds.Next(CutIds.CallerOf(reader), seeds);
        var cut = new PeerRequest.Cut(id, nodes - NodeSet.Of([replicas.Self]))
        {
            ConfigurationEpoch = quorum.ConfigurationEpoch,
        };
        var answer = await ReplicaLinkExtensions.WithinRoundAsync(replicas, reply => Chain.Answer(cut, reply));
        if (CutChain.ProblemOf(answer) is not { } problem) return (new(id, nodes.Bits, false, ""), null);
        Release(id, nodes);
        return (null, problem);
    }

    /// <summary>
    /// Tells the replicas to drop their snapshots. A replica that misses this drops its snapshot when it has been
    /// unused for a while.
    /// </summary>
    public void Release(long cut, NodeSet nodes)
    {
        foreach (var link in replicas.Links.Where(link => nodes.Contains(link.Node)))
            link.Send(new PeerRequest.Release(cut), _ => { });
    }
}
