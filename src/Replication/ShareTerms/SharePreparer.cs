using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.ShareTerms;

/// <summary>
/// Runs one Paxos prepare for this node's share, which is all keys that hash to it, whenever it has no valid term for
/// them (rules R56 and R58). The first write of a key then costs one round trip. Until then, and while the voters
/// change (R78), each key needs its own prepare.
/// </summary>
internal sealed class SharePreparer(
    INodeState role, ReplicaSet replicas, ITermSource terms, OperationClock clock, OwnShare ownShare,
    IAcceptorStore store, PeerLinks peers, CatchUpService catchUp)
{
    /// <summary>The fewest milliseconds between checks of whether a higher ballot has superseded the term.</summary>
    private const int ShortPause = 10;

    /// <summary>
    /// The last prepare, if it failed without being rejected. It is reused, because each new ballot would invalidate
    /// the terms that individual keys hold.
    /// </summary>
    private volatile Request.PrepareShare? _unfinished;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            if (ownShare.Term is { IsDoubted: true } doubted && IsPrepared)
            {
                if (await IsOutrankedAsync(doubted)) ownShare.Term = null;
                else await clock.PauseAsync(ShortPause, cancellation);
            }
            if (replicas.Slow.Contains(replicas.Self))
            {
                // Other nodes own this slow node's keys. A new share term would end their terms, so wait for recovery.
                ownShare.Term = null;
                _unfinished = null;
            }
            else if (role.HasVote && IsPossible && catchUp.IsCaughtUp && !IsPrepared)
            {
                ownShare.Term = null; // the new promise ends a term that is still valid
                ownShare.Term = await TryPrepareAsync(cancellation);
            }
            await ownShare.Pause.PauseAsync(clock.Timing.CatchUp, cancellation);
        }
    }

    private bool IsPrepared => ownShare.Term is { } share && share.IsValid(terms);

    private bool IsPossible =>
        replicas.Quorum.IsMet(
            NodeSet.Of(peers.All.Where(link => link.IsVoting).Select(link => link.Node)).With(replicas.Self));

    private bool IsAwaited(PeerLink link) => link.IsVoting && !replicas.Avoids(link);

    /// <summary>
    /// Checks whether a replica has promised a higher ballot for all of this node's keys, by repeating the prepare,
    /// which is harmless. A refused accept does not show that, since it may concern only its own key.
    /// </summary>
    private async Task<bool> IsOutrankedAsync(ShareTerm share)
    {
        IReplicaLink[] links = [replicas.Links[0], .. peers.All.Where(IsAwaited)];
        var replies = await Task.WhenAll(links.Select(link => AskAsync(link, share.Request)));
        if (replies.OfType<Reply.Rejected>().Any(one => one.Promised.Outranks(share.Request.Ballot))) return true;
        share.IsDoubted = false;
        return false;
    }

    /// <summary>
    /// Prepares a term for this node's keys at a majority; returns null on failure. This replica promises last, or it
    /// would refuse the entries that it has yet to copy.
    /// </summary>
    private async Task<ShareTerm?> TryPrepareAsync(CancellationToken cancellation)
    {
        var quorum = replicas.Quorum;
        var links = peers.All;

        // Which keys belong to this node depends on the voters, so no term is prepared while they change (rule R78).
        if (quorum.IsJoint) return null;
        var request = _unfinished = NextRequest(quorum.Members);
        var points = await Task.WhenAll(links.Select(link => PromiseAndCopyAsync(link, request, cancellation)));
        var promised = NodeSet.Of(links.Where((_, i) => points[i] is not null).Select(link => link.Node));

        // The term lets proposers start from this replica's rows. Unless those include everything that a majority had
        // accepted, a write could overwrite a chosen value without seeing it (rule R58).
        if (!quorum.IsMet(promised.With(replicas.Self))) return null;

        // Nor may those rows include a write that failed while this node was away, or it would come back (rule R192).
        if (points.Any(point => point?.Reconciled > store.State.Reconciled)) return null;
        if (!await PromisesAsync(replicas.Links[0], request)) return null;
        _unfinished = null;
        var floor = points.Max(point => point?.Revision) ?? 0;
        return new ShareTerm(request, quorum.ConfigurationEpoch, floor) { Doubted = ownShare.Pause.Wake };
    }

    /// <summary>
    /// Builds the next prepare, or reuses an unfinished one. A new ballot is above all known promises of this replica,
    /// since a key with a higher promise would need its own prepare.
    /// </summary>
    private Request.PrepareShare NextRequest(NodeSet voters)
    {
        var state = store.State;
        if (_unfinished is { } last && last.Epoch == state.Epoch && last.Voters == voters) return last;
        terms.Observe(Ballot.Max(state.Floor.Ballot, state.Shares.Highest));
        terms.Observe(store.HighestOfAll?.Ballot ?? Ballot.None);
        return new(state.Epoch, terms.NewTerm(), voters);
    }

    /// <summary>
    /// Has a peer promise the term, and then catches up with everything that the peer had stored before. The peer's
    /// lower bound for new revisions is read last, so that it covers rows erased meanwhile.
    /// </summary>
    /// <returns>The peer's state after the copy; null if it does not count for the majority.</returns>
    private async Task<PeerReply.CopyPoint?> PromiseAndCopyAsync(
        PeerLink link, Request.PrepareShare request, CancellationToken cancellation)
    {
        if (!IsAwaited(link) || catchUp.For(link.Node) is not { } copy) return null;
        if (!await PromisesAsync(link, request)) return null;

        // The copy does not see cleared rows, so their revisions must be in the peer's floor before it begins. Later, a
        // write could replace such a row behind the copy, and neither the copy nor the floor would have its revision.
        if (await PointAsync(link, request) is null) return null;
        if (!await copy.AwaitCopyAsync(cancellation)) return null;
        return await PointAsync(link, request) is { } point
            && await PromisesAsync(link, request) // still: its floor may have risen above the term
            ? point
            : null;
    }

    /// <returns>Null unless the peer has erased all rows from before the term's epoch.</returns>
    private static async Task<PeerReply.CopyPoint?> PointAsync(PeerLink link, Request.PrepareShare request) =>
        await link.AskAsync(PeerRequest.AskCopyPoint.Instance) is PeerReply.CopyPoint { HasErasedCleared: true } point
        && point.Epoch == request.Epoch
            ? point
            : null;

    private async Task<bool> PromisesAsync(IReplicaLink link, Request.PrepareShare request) =>
        await AskAsync(link, request) is Reply.CurrentEpoch;

    private async Task<Reply> AskAsync(IReplicaLink link, Request.PrepareShare request)
    {
        var reply = await link.AskAsync(request, replicas);
        if (reply is not Reply.Rejected rejected) return reply;
        terms.Observe(rejected.Promised);
        _unfinished = null;
        return reply;
    }
}
