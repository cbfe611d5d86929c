using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>The link to the replica of this process. It is unreachable while the disk has no vote (rule R36).</summary>
internal sealed class LocalLink(NodeId node, Replica replica, Func<bool> hasVote) : IReplicaLink
{
    private static readonly PeerReply.Unreachable NoVote = new("The disk of this node has no vote.");

    public NodeId Node => node;

    public bool IsReachable => hasVote();

    public bool HasRoom => replica.Store.Room == DiskRoom.Ample;

    public PolicyReport? Policies => hasVote() ? new(replica.PolicyVersion) : null;

    public void Send(PeerRequest request, Action<PeerReply> reply)
    {
        if (!hasVote()) reply(NoVote);
        else ReplicaRequestHandler.Answer(replica, request, reply);
    }

    void IReplicaLink.Send(PeerRequest.Protocol request, IReplyReceiver receiver)
    {
        if (!hasVote()) receiver.Receive(node, NoVote.ToReply());
        else ReplicaRequestHandler.Answer(replica, request, receiver);
    }
}
