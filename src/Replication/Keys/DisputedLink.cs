using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Keys;

/// <summary>
/// Wraps the link to a replica that holds a wrong entry for the key being repaired. Prepares are withheld from it, so
/// the proposer adopts the entry of a majority of the others (rule R55). Accepts are passed on.
/// </summary>
internal sealed class DisputedLink(IReplicaLink link) : IReplicaLink
{
    private static readonly PeerReply.Unreachable NotAsked = new("The replica holds a wrong entry for this key.");

    public NodeId Node => link.Node;

    public bool IsReachable => link.IsReachable;

    public bool HasRoom => link.HasRoom;

    public void Send(PeerRequest request, Action<PeerReply> reply)
    {
        if (request is PeerRequest.Protocol { Request: Request.Prepare }) reply(NotAsked);
        else link.Send(request, reply);
    }
}
