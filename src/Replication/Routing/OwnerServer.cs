using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Runs the operations that peers forward to this node. It acts as the owner even if it considers another node the
/// owner: such disagreements are brief, and a second hop would not help.
/// </summary>
internal sealed class OwnerServer(
    NodeId self, OperationClock clock, StoreTime storeTime, Refusals refusals, KeyOperations operations,
    BulkChanges bulk)
{
    /// <summary>Milliseconds by which two clocks may drift apart between two pings.</summary>
    private const int PingDrift = 500;

    /// <summary>Carries out a forwarded change, lock step or read, and replies exactly once.</summary>
    public async Task AnswerAsync(PeerRequest.ForOwner request, Action<PeerReply> reply)
    {
        using var span = NodeTraces.Enter("owner", request.Trace, self);

        // A request that arrives late is refused: its client may have given up, and written something newer since.
        var inTime = clock.DeadlineIn(request.Deadline - storeTime.OwnUnixNow + PingDrift);
        PeerReply answer;
        try
        {
            answer = (request, inTime) switch
            {
                _ when refusals.NoVote is { } noVote => Refusal(request, noVote),
                (_, null) => Refusal(request, Refusals.TooLate),
                (PeerRequest.Forward { Request: { } forwarded, Key: var key }, { } deadline) =>
                    new PeerReply.Written(await operations.RunAsync(key, forwarded, deadline)),
                (PeerRequest.ForwardMany many, { } deadline) =>
                    new PeerReply.WrittenMany(await bulk.RunAsync(many.All, deadline)),
                (PeerRequest.ForwardStep { Step: var step, Key: var key }, { } deadline) =>
                    Stepped(step, await operations.TryStepAsync(key, step, deadline)),
                (_, { } deadline) => new PeerReply.ReadDone(
                    await operations.ReadByProposingAsync(((PeerRequest.Forward)request).Key, deadline)),
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            answer = new PeerReply.Unreachable(e.GetType().Name);
        }
        reply(answer);
    }

    private static PeerReply.Stepped Stepped(LockStep? step, Proposed proposed) =>
        new(proposed.Result, step is LockStep.Release or LockStep.Purge ? null : proposed.Entry);

    private static PeerReply Refusal(PeerRequest.ForOwner request, Outcome.NotApplied why) => request switch
    {
        PeerRequest.Forward { Request: null } => new PeerReply.ReadDone(new ReadResult.Unavailable(why.Reason)),
        PeerRequest.Forward => new PeerReply.Written(why),
        PeerRequest.ForwardMany many => new PeerReply.WrittenMany(new Outcome?[many.All.Count]),
        _ => new PeerReply.Stepped(why, null),
    };
}
