using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Restores;

/// <summary>
/// Raises the revision floor, the revision above which newly created keys begin, without deleting anything (rules R115
/// and R116). It works page by page, and any node can continue from a cursor or repeat a page.
/// </summary>
/// <param name="prefix">
/// The keys whose tombstones are raised to the floor: ordinary ones, or those of an application.
/// </param>
internal sealed class FloorRaise(
    INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock, StoreTime storeTime,
    ProposerFactory proposerFactory, KeyOperations keys, long floor, string prefix)
{
    /// <summary>Rows per page: few enough to be processed before a client gives up on its request.</summary>
    internal const int PageRows = 256;

    /// <summary>The maximum number of keys that are processed concurrently. Each may hold a value of 1 MiB.</summary>
    private const int Parallel = 32;

    /// <summary>Milliseconds before the next try.</summary>
    private const int RetryPause = 50;

    /// <summary>A cursor above all keys of applications, whose names begin with a letter or a digit.</summary>
    private const string AfterApplications = Applications.Prefix + "~";

    private readonly bool _isOfApplication = Applications.Contain(prefix);

    /// <inheritdoc cref="INodeStore.RaiseFloorAsync"/>
    public async Task<FloorStep> RunAsync(string? cursor, CancellationToken cancellation)
    {
        for (var deadline = clock.Deadline; !clock.IsPast(deadline) && role.HasVote;)
        {
            if (await TryAsync(cursor).WaitAsync(cancellation) is { } page)
            {
                foreach (var node in cursor is null ? replicas.Quorum.Members.ToArray() : [])
                    _ = DeliverAsync(node);
                return page;
            }
            await clock.PauseAsync(RetryPause, cancellation);
        }
        return new(null, Refusals.NoAnswer);
    }

    private async Task<FloorStep?> TryAsync(string? cursor)
    {
        var quorum = replicas.Quorum;

        // The first page ends all older terms, whose proposers could still create keys below the floor (rule R115).
        if ((cursor is null ? await FindSealAsync(quorum) : Ballot.None) is not { } seal) return null;
        var after = cursor ?? (prefix == "" ? null : KeySpan.JustBelow(prefix));
        var request = new PeerRequest.HandOver(new(terms.Epoch, seal, floor), after, PageRows);
        if (await AskAllAsync<PeerReply.HandedOver>(quorum, link => AskAsync(link, request, quorum))
            is not var (pages, reached)) return null;
        var last = pages.Select(page => page.Last).OfType<string>().Min(KeyOrder.Instance);
        var found = pages.SelectMany(page => page.Held, (_, row) => row.Key).Distinct()
            .Where(key => IsInRange(key.Text) && key.IsSystem == _isOfApplication)
            .Where(key => last is null || KeyOrder.Instance.Compare(key.Text, last) <= 0);
        foreach (var chunk in found.Chunk(Parallel))
            if ((await Task.WhenAll(chunk.Select(RaiseTombstoneAsync))).Contains(false))
                return null;
        var step = new FloorStep(null) { Unreached = (quorum.Members - reached).ToArray() };
        if (last is null || !KeySpan.IsBelow(last, KeySpan.OfPrefix(prefix).To)) return step;
        return step with { Cursor = !_isOfApplication && Applications.IsStoredKey(last) ? AfterApplications : last };
    }

    /// <summary>
    /// Keeps sending the new revision floor to a node until that node has stored it. A node that was unreachable may
    /// still create keys below the floor under its old term. The other replicas reject those writes, but until
    /// they have reconciled (rule R190), a later prepare would adopt them from the node's own replica.
    /// </summary>
    private async Task DeliverAsync(NodeId node)
    {
        var end = clock.Now + clock.Timing.Grace;
        while (clock.Now < end && replicas.Quorum.Members.Contains(node))
        {
            if (replicas.Links.FirstOrDefault(link => link.Node == node) is { } reached
                && await reached.AskAsync(new Request.RaiseFloor(floor), replicas) is Reply.CurrentEpoch)
                return;
            await clock.PauseAsync(RetryPause, CancellationToken.None);
        }
    }

    private bool IsInRange(string key) => key.StartsWith(prefix, StringComparison.Ordinal);

    /// <summary>
    /// Finds a ballot above every term whose proposer may not know the new revision floor. Each replica first stores
    /// the floor, and then reports the highest ballot that it has promised.
    /// </summary>
    private async Task<Ballot?> FindSealAsync(Quorum quorum)
    {
        var raise = new PeerRequest.Protocol(new Request.RaiseFloor(floor));
        var answers = await AskAllAsync<PeerReply.Highest>(quorum, async link =>
            await AskAsync(link, raise, quorum) is PeerReply.Protocol { Reply: Reply.CurrentEpoch }
                ? await AskAsync(link, new PeerRequest.Highest(), quorum)
                : null);
        return answers?.Replies.Max(highest => highest.Of.Ballot).Seal();
    }

    /// <summary>
    /// Raises the revision of a deleted or expired key to the new lower bound for revisions (rule R116).
    /// </summary>
    /// <returns>Whether the key is done: it has a value, has no entry, or has reached the floor.</returns>
    private async Task<bool> RaiseTombstoneAsync(Key key)
    {
        if ((await keys.TryReadEntryAsync(key))?.Entry is { Lock: null } entry)
        {
            if (entry.Revision >= floor || !(entry.IsTombstone || storeTime.IsDue(entry))) return true;
            // Reading the key replaces its expired value with a tombstone.
            if (!entry.IsTombstone && await keys.GetAsync(key, clock.Deadline) is ReadResult.Unavailable)
                return false;
        }
        var raise = new TombstoneRaise(floor);
        var proposed = await proposerFactory.ProposeOnceAsync(key, raise, clock.Deadline);
        return proposed is (Outcome.Committed, { } raised)
            && (raised.Revision >= floor || !storeTime.IsDue(raised));
    }

    /// <summary>
    /// Asks every voting replica that is up, and waits for all of them, because a prepare can adopt a tombstone that
    /// only one replica has.
    /// </summary>
    /// <returns>Null if those that answered are not a quorum.</returns>
    private async Task<(T[] Replies, NodeSet From)?> AskAllAsync<T>(
        Quorum quorum, Func<IReplicaLink, Task<PeerReply?>> ask)
    {
        var links = replicas.LinksOf(quorum).Where(link => link is { IsVoting: true, IsFilling: false })
            .ToArray();
        var replies = await Task.WhenAll(links.Select(ask));
        var answered = NodeSet.Of(links.Where((_, i) => replies[i] is T).Select(link => link.Node));
        return quorum.IsMet(answered) ? ([.. replies.OfType<T>()], answered) : null;
    }

    private async Task<PeerReply?> AskAsync(IReplicaLink link, PeerRequest request, Quorum quorum) =>
        await link.AskAsync(request with { ConfigurationEpoch = quorum.ConfigurationEpoch }, replicas);
}
