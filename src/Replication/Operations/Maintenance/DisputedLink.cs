using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;

namespace OrleansKv.Replication.Operations.Maintenance;

/// <summary>
/// The link to a replica that holds a wrong entry for the key of one proposer. It is not asked for a promise, so the
/// proposer needs a majority of the others and adopts what they hold (rule R55). It gets every accept.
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
