using OrleansKv.Consensus;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Background;

/// <summary>
/// Erases a tombstone on all voters once every voter holds exactly it (rule R28). A majority is not enough: the last
/// replica may hold an older value, which would come back.
/// </summary>
internal sealed class TombstoneEraser(ClusterContext cluster, QuorumOperations store)
{
    /// <summary>Whether this node is the voter responsible for the key, so that voters do not interfere.</summary>
    public bool IsResponsible(Key key) =>
        Rendezvous.Owner(key.Text, [.. cluster.Replicas.Links.Select(link => link.Node)]) == cluster.Self;

    /// <summary>Not while the voters are changed: a disk that gets its vote back would lack it (rule R28).</summary>
    public async Task EraseAsync(Key key, long epoch, Ballot accepted)
    {
        var quorum = cluster.Replicas.Quorum;
        var links = cluster.Replicas.LinksOf(quorum);
        if (quorum.IsJoint || !links.All(link => link.IsReachable && !link.IsFilling)) return;
        var answers = await AskAllAsync(new Request.Read(key, epoch, accepted));
        if (!answers.All(answer => answer is Reply.ReadAnswer)) return;
        if (answers.All(answer => ((Reply.ReadAnswer)answer).Accepted == accepted))
            await AskAllAsync(new Request.Erase(key, epoch, accepted));
        else
            await store.RepairAsync(key); // so that all hold the same entry at the next walk

        async Task<Reply[]> AskAllAsync(Request request)
        {
            var asked = new PeerRequest.Protocol(request) { ConfigurationEpoch = quorum.ConfigurationEpoch };
            var replies = await Task.WhenAll(links.Select(link => link.AskAsync(asked, cluster)));
            return [.. replies.Select(reply => reply.ToReply())];
        }
    }
}
