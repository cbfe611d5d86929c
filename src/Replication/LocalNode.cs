using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Reconfiguring;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

/// <summary>Answers the hellos and requests of peers, by passing each to the responsible part of this node.</summary>
internal sealed class LocalNode(
    Voters voters, Replica replica, NodeOperations operations, OpenExecutions executions, ReplicaHealth health,
    BackgroundWork background, VoterChanges changes, ArrivalCheck arrival, NumberRange range)
    : ILocalNode
{
    private static readonly PeerReply.Unreachable NoVote = new("The disk of this node has no vote.");

    /// <summary>
    /// The refusal to promise a ballot for many keys while the replica is catching up. The promise would make it reject
    /// the records that it has missed, and each would need a repair.
    /// </summary>
    private static readonly PeerReply.Unreachable CatchingUp = new("The replica is catching up.");

    public FrameIdentity? Identity => voters.Identity;

    public int Level => voters.Level;

    public long ClearEpoch => replica.Store.State.Epoch;

    public Storage.StoreOrigin? Origin => replica.Store.Origin;

    public Hello Hello => voters.Hello;

    public FrameStamp Stamp => voters.Stamp;

    public Hello HelloTo(NodeId peer) => voters.HelloTo(peer);

    public Task MeetAsync(Hello theirs, bool isAnswer) => voters.MeetAsync(theirs, isAnswer);

    public FrameIdentity? IdentityFor(NodeId peer) => voters.IdentityFor(peer);

    public bool IsOfCluster(NodeId node) => voters.IsOfCluster(node);

    public NodeId? Saw(FrameStamp stamp)
    {
        if (voters.Saw(stamp) is not { } peer) return null;
        arrival.NoteFrameFrom(peer);
        background.Absent.NoteFrameFrom(peer);
        return peer;
    }

    /// <summary>Answers a consensus request. A read of a key in memory is answered on the calling thread.</summary>
    public void Answer(PeerRequest.Protocol request, IReplyReceiver receiver)
    {
        if (RefusalOf(request) is { } refusal) receiver.Receive(replica.Node, refusal.ToReply());
        else ReplicaRequestHandler.Answer(replica, request, receiver);
    }

    public void Answer(PeerRequest request, Action<PeerReply> reply)
    {
        if (RefusalOf(request) is { } refusal) reply(refusal);
        else if (request is PeerRequest.GrainRead get) operations.Reads.Answer(get, reply);
        else if (request is PeerRequest.Ping) reply(Pong());
        else if (request is PeerRequest.News announced) Answer(announced, reply);
        else if (request is PeerRequest.ForOwner forward) _ = operations.OwnerServer.AnswerAsync(forward, reply);
        else if (request is PeerRequest.ChangeVoters change) _ = AnswerAsync(change, reply);
        else if (request is PeerRequest.Drain drain) _ = AnswerAsync(drain, reply);
        else if (request is PeerRequest.Message message) _ = operations.Messages.AnswerAsync(message, reply);
        else if (request is PeerRequest.Wound wound) reply(Wound(wound.Execution));
        else if (request is PeerRequest.Cut cut) operations.Snapshots.Chain.Answer(cut, reply);
        else if (request is PeerRequest.JoinCut join) operations.SharedCuts.Join(join, reply);
        else if (request is PeerRequest.Align align) _ = operations.Alignment.AnswerAsync(align, reply);
        else if (request is PeerRequest.AlignedCut aligned) reply(operations.Alignment.Answer(aligned));
        else if (request is PeerRequest.AskCopyPoint) reply(background.CopyPoint);
        else if (request is PeerRequest.Next next) _ = AnswerAsync(next, reply);
        else ReplicaRequestHandler.Answer(replica, request, reply);
    }

    private PeerReply.Pong Pong() => new(health.OwnStatus with
    {
        StoredPolicies = replica.PolicyVersion,
        Speed = background.SlowNodes.Report,
    });

    private PeerReply.Unreachable? RefusalOf(PeerRequest request) => request switch
    {
        _ when range.ProblemOf(request) is { } problem => new(problem),
        PeerRequest.Ping or PeerRequest.News or PeerRequest.Forward or PeerRequest.ForwardMany => null,
        // A disk without a vote may have lost promises, so it must not be part of any majority (rule R36).
        _ when !voters.HasVote => NoVote,
        PeerRequest.Protocol { Request: Request.PrepareShare } when !background.CatchUp.IsCurrent => CatchingUp,
        PeerRequest.Protocol { Request: Request.Seal } when !background.CatchUp.MayBeSealed => CatchingUp,
        PeerRequest.HandOver or PeerRequest.Heads { Seal: not null } when background.CatchUp.IsBehind => CatchingUp,
        _ => null,
    };

    private async Task AnswerAsync(PeerRequest.ChangeVoters request, Action<PeerReply> reply) =>
        reply(new PeerReply.VotersChanged(await changes.RunAsync(request.Change, default, CancellationToken.None)));

    private async Task AnswerAsync(PeerRequest.Drain request, Action<PeerReply> reply)
    {
        await operations.Gate.DrainAsync(request.ConfigurationEpoch);
        reply(new PeerReply.Pong(health.OwnStatus));
    }

    private async Task AnswerAsync(PeerRequest.Next request, Action<PeerReply> reply) =>
        reply(new PeerReply.Next(await operations.Next.OfferAsync(request.Keys)));

    private PeerReply.Pong Wound(SlotExecution execution)
    {
        executions.Wound(execution);
        return new(health.OwnStatus);
    }

    private void Answer(PeerRequest.News announced, Action<PeerReply> reply)
    {
        health.UpdatePeer(announced);
        reply(new PeerReply.Pong(health.OwnStatus));
    }
}
