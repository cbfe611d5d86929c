using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Prepares the share of this node whenever its share term is void (rules R56 and R58), so that a new key costs one
/// round trip. Until it succeeds, new keys need a prepare each; so they do while the voters are changed (R78).
/// </summary>
internal sealed class SharePreparer(ClusterContext cluster, PeerLinks peers, CatchUpService catchUp)
{
    /// <summary>Catch-up intervals after which a peer has been caught up with, or is not waited for.</summary>
    private const int MaxWait = 10;

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested)
        {
            if (cluster.Node.HasVote && IsPossible && catchUp.IsCaughtUp && !IsPrepared)
            {
                cluster.Share = null; // the new promise ends a term that is still valid
                cluster.Share = await TryPrepareAsync(cancellation);
            }
            await cluster.Clock.PauseAsync(cluster.Timing.CatchUp, cancellation);
        }
    }

    private bool CoversApplications => cluster.Node.Level >= FeatureLevel.ApplicationShares;

    private bool IsPrepared =>
        cluster.Share is { } share && share.IsValid(cluster.Terms) && share.CoversApplications == CoversApplications;

    /// <summary>Each attempt writes a promise to this disk.</summary>
    private bool IsPossible =>
        cluster.Replicas.Quorum.IsMet(
            NodeSet.Of(peers.All.Where(CanPromise).Select(link => link.Node)).With(cluster.Self));

    private bool CanPromise(PeerLink link) =>
        link.IsVoting && link.TakesShareTerms && (!CoversApplications || link.Level >= FeatureLevel.ApplicationShares);

    private async Task<ShareTerm?> TryPrepareAsync(CancellationToken cancellation)
    {
        var (epoch, quorum, links) = (cluster.Terms.Epoch, cluster.Replicas.Quorum, peers.All);
        if (quorum.IsJoint) return null;
        var request = new Request.PrepareShare(epoch, cluster.Terms.NewTerm(), quorum.Members)
        {
            CoversApplications = CoversApplications,
        };
        if (!await PromisesAsync(cluster.Replicas.Links[0], request)) return null;
        var floors = await Task.WhenAll(links.Select(link => SettleAsync(link, request, cancellation)));
        var settled = NodeSet.Of(links.Where((_, i) => floors[i] is not null).Select(link => link.Node));
        return quorum.IsMet(settled.With(cluster.Self))
            ? new(request.Ballot, quorum.Members, epoch, quorum.ConfigurationEpoch, floors.Max() ?? 0)
            {
                CoversApplications = request.CoversApplications,
            }
            : null;
    }

    /// <summary>
    /// Has a peer promise the term, and then catches up with everything that the peer had stored before. Its revision
    /// floor is asked for last: what it erased meanwhile is in the floor.
    /// </summary>
    /// <returns>The revision floor of the peer; null if it does not count for the majority.</returns>
    private async Task<long?> SettleAsync(
        PeerLink link, Request.PrepareShare request, CancellationToken cancellation)
    {
        if (!CanPromise(link) || catchUp.For(link.Node) is not { } copy) return null;
        if (!await PromisesAsync(link, request)) return null;
        var asked = copy.AskForCopy();
        for (var pauses = 0; !copy.HasCopied(asked); pauses++)
        {
            if (pauses == MaxWait || cancellation.IsCancellationRequested) return null;
            await cluster.Clock.PauseAsync(cluster.Timing.CatchUp, cancellation);
        }
        return await link.AskAsync(PeerRequest.AskCopyPoint.Instance) is PeerReply.CopyPoint { IsTidy: true } point
            && point.Epoch == request.Epoch
            && await PromisesAsync(link, request) // still: its floor may have risen above the term
            ? point.Revision
            : null;
    }

    private async Task<bool> PromisesAsync(IReplicaLink link, Request.PrepareShare request)
    {
        var reply = await link.AskAsync(request, cluster);
        if (reply is Reply.Rejected rejected) cluster.Terms.Observe(rejected.Promised);
        return reply is Reply.CurrentEpoch;
    }
}
