using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Operations;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

/// <summary>This node as its peers see it.</summary>
internal sealed class LocalNode(
    Voters voters, Replica replica, Func<NodeStore> store, Action<Action> offload,
    Func<PeerStatus> status, Func<PeerReply.CopyPoint> copyPoint, Action<PeerRequest.News> news, NumberRange range,
    Func<bool> isCaughtUp)
    : ILocalNode
{
    /// <summary>It would refuse late records of new keys, and each of them would need a repair.</summary>
    private static readonly PeerReply.Unreachable CatchingUp = new("The replica is catching up.");

    public FrameIdentity? Identity => voters.Configuration is { } mine ? FrameIdentity.Of(mine) : null;

    public int Level => replica.Store.Level;

    public Hello Hello => voters.Hello;

    public FrameStamp Stamp => voters.Stamp;

    public Hello HelloTo(NodeId peer) => voters.HelloTo(peer);

    public Task MeetAsync(Hello theirs, bool isAnswer) => voters.MeetAsync(theirs, isAnswer);

    public FrameIdentity? IdentityFor(NodeId peer) => voters.IdentityFor(peer);

    public NodeId? Saw(FrameStamp stamp) => voters.Seen.Saw(stamp);

    /// <summary>
    /// Requests that scan the disk are answered on another thread, or pings on the same stream would have to wait. The
    /// read of one key is answered here.
    /// </summary>
    public void Answer(PeerRequest request, Action<PeerReply> reply)
    {
        if (range.ProblemOf(request) is { } problem) reply(new PeerReply.Unreachable(problem));
        else if (request is PeerRequest.Ping) reply(new PeerReply.Pong(status()));
        else if (request is PeerRequest.News announced) Answer(announced, reply);
        else if (request is PeerRequest.Forward forward) Answer(forward, reply);
        else if (request is PeerRequest.Reconfigure reconfigure) _ = AnswerAsync(reconfigure, reply);
        else if (!voters.HasVote) reply(new PeerReply.Unreachable("The disk of this node has no vote."));
        else if (request is PeerRequest.Next next) offload(() => _ = AnswerAsync(next, reply));
        else if (request is PeerRequest.AskCopyPoint) reply(copyPoint());
        else if (request is PeerRequest.Protocol { Request: Request.PrepareShare } && !isCaughtUp()) reply(CatchingUp);
        else if (request is PeerRequest.Protocol) ReplicaRequestHandler.Answer(replica, request, reply);
        else offload(() => ReplicaRequestHandler.Answer(replica, request, reply));
    }

    private async Task AnswerAsync(PeerRequest.Reconfigure request, Action<PeerReply> reply) => reply(
        new PeerReply.Reconfigured(await (request.Disk == Guid.Empty
            ? voters.ReplaceAsync(request.Node)
            : voters.AdmitAsync(request.Node, request.Disk))));

    private async Task AnswerAsync(PeerRequest.Next request, Action<PeerReply> reply) =>
        reply(new PeerReply.Next(await store().Next.OfferAsync(request.Keys)));

    private void Answer(PeerRequest.News announced, Action<PeerReply> reply)
    {
        news(announced);
        reply(new PeerReply.Pong(status()));
    }

    /// <summary>Without a vote the operation is not started, and the reply says so.</summary>
    private void Answer(PeerRequest.Forward request, Action<PeerReply> reply)
    {
        const string NoVote = "The owner of the key is starting, or its disk has no vote.";
        if (voters.HasVote) _ = store().AnswerAsync(request, reply);
        else if (request.Change is null) reply(new PeerReply.Shown(new ReadResult.Unavailable(NoVote)));
        else reply(new PeerReply.Written(new WriteResult.NotApplied(NoVote)));
    }
}
