using System.Diagnostics;
using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Routing;

/// <summary>
/// Delivers an operation to the owner of its key (rules R17 and R110), which is this node or a peer. At a peer,
/// <see cref="OwnerServer"/> receives it.
/// </summary>
internal sealed class OwnerClient(
    INodeState role, ReplicaSet replicas, OperationClock clock, Refusals refusals, OwnShare ownShare, KeyOwners owners,
    KeyOperations operations, BulkChanges bulk, PeerLinks links, SoleWriters writers, RowFetcher rows)
{
    /// <summary>
    /// How long after the deadline to keep waiting for the owner, because a late response is better than a timeout.
    /// </summary>
    private static readonly TimeSpan ReplyMargin = TimeSpan.FromMilliseconds(200);

    /// <summary>Milliseconds to wait before retrying a lock step at this node's own proposer.</summary>
    private const int StepPause = 10;

    /// <summary>Sends a change or an outcome lookup once: to the given owner, or to a proposer of this node.</summary>
    public Task<Outcome> ChangeAsync(NodeId owner, Key key, IForwardable request, Deadline deadline)
    {
        if (owner == replicas.Self) return operations.RunAsync(key, request, deadline);

        // Without key grains, a node that is the only writer of a key saves the hop to its owner (rule R110).
        var mayBypass = owners.ActiveSilos.IsEmpty && !replicas.Slow.Contains(replicas.Self);
        if (!mayBypass || request is not Dispatch dispatch) return ChangeAtAsync(owner, key, request, deadline);
        return rows.IsCold(key)
            ? FetchAndChangeAsync(owner, key, dispatch, deadline)
            : ChangeHereOrAtAsync(owner, key, dispatch, deadline);
    }

    /// <summary>Sends changes of different keys to their owner in one message (rule R210).</summary>
    /// <returns>The outcomes, in the same order; null for a change that was not proposed, and never will be.</returns>
    public async Task<IReadOnlyList<Outcome?>> ChangeManyAsync(
        NodeId owner, IReadOnlyList<(Key, Dispatch)> all, Deadline deadline)
    {
        if (owner == replicas.Self) return await bulk.RunAsync(all, deadline);
        return await SendAsync(owner, new PeerRequest.ForwardMany(all, 0), deadline).OffScheduler() switch
        {
            null => new Outcome?[all.Count],
            PeerReply.WrittenMany written when written.All.Count == all.Count => written.All,
            _ => [.. Enumerable.Repeat(Silent(owner), all.Count)],
        };
    }

    /// <summary>
    /// Reads a key through its owner's proposer, after a quorum read has found no majority that agrees.
    /// </summary>
    public async Task<ReadResult> ReadAsync(Key key, Deadline deadline) =>
        await SendAsync(owners.OwnerOf(key), new PeerRequest.Forward(key, null, 0), deadline)
            is PeerReply.ReadDone shown
            ? shown.Result
            : await operations.ReadByProposingAsync(key, deadline);

    /// <summary>
    /// Sends a lock, a release or a purge to the key's owner. Steps are idempotent, so one that fails is repeated at
    /// the next owner.
    /// </summary>
    /// <param name="step">Null: reads the chosen entry.</param>
    /// <param name="isWanted">Whether another try is still of use; null: always.</param>
    public async Task<Proposed> StepAsync(Key key, LockStep? step, Deadline deadline, Func<bool>? isWanted = null)
    {
        var failed = default(NodeSet);
        var hasMetLock = false;
        while (true)
        {
            var owner = owners.OwnerOf(key, failed);
            var proposed = await (owner == replicas.Self
                ? operations.TryStepAsync(key, step, deadline)
                : StepAtAsync(owner, key, step, deadline));
            if (proposed.Result is Outcome.Committed or Outcome.InsufficientStorage) return proposed;

            // The last try may have had almost no time, so its failure would hide that a lock was in the way.
            if (hasMetLock && clock.IsPast(deadline)
                && proposed.Result is Outcome.NotApplied or Outcome.Unknown)
                return new(refusals.MostSpecific(Outcome.LockedTooLong), null);
            if (clock.IsPast(deadline) || isWanted?.Invoke() is false) return proposed;
            hasMetLock |= step is LockStep.Take && proposed.Result
                is Outcome.ConditionFailed or Outcome.NotApplied { Cause: Cause.LockedTooLong };

            // The lock request was handed back, because the key may have another owner by now (rule R96).
            if (proposed.Result is Outcome.ConditionFailed) continue;
            if (owner != replicas.Self) failed = failed.With(owner);
            else if (!role.HasVote || replicas.LacksMajority) return proposed;
            else await clock.PauseAsync(StepPause, CancellationToken.None);
        }
    }

    /// <summary>The result of an operation that was sent to the owner, and got no answer.</summary>
    private static Outcome.Unknown Silent(NodeId owner) =>
        new($"Node {owner}, which owns the key, did not answer.") { Cause = Cause.OwnerSilent };

    private async Task<Proposed> StepAtAsync(NodeId owner, Key key, LockStep? step, Deadline deadline) =>
        await SendAsync(owner, new PeerRequest.ForwardStep(key, step, 0), deadline) is PeerReply.Stepped stepped
            ? new(stepped.Result, stepped.Entry)
            : new(Silent(owner), null);

    /// <summary>
    /// Loads the key's row, which shows whether this node should propose the change itself. If the disk takes too long,
    /// the change goes to the owner.
    /// </summary>
    private async Task<Outcome> FetchAndChangeAsync(NodeId owner, Key key, Dispatch dispatch, Deadline deadline)
    {
        if (await rows.FetchAsync(key, clock, deadline.NotAfter(clock.RoundEnd)))
            return await ChangeHereOrAtAsync(owner, key, dispatch, deadline);
        return await ChangeAtAsync(owner, key, dispatch, deadline);
    }

    private Task<Outcome> ChangeHereOrAtAsync(NodeId owner, Key key, Dispatch dispatch, Deadline deadline) =>
        writers.ProposesItself(key, dispatch.Change, ownShare.Term?.OwnerOf(key) == owner)
            ? BypassOwnerAsync(owner, key, dispatch, deadline)
            : ChangeAtAsync(owner, key, dispatch, deadline);

    private async Task<Outcome> BypassOwnerAsync(NodeId owner, Key key, Dispatch dispatch, Deadline deadline)
    {
        var result = await operations.ChangeAsync(key, dispatch.Change, deadline, dispatch.Fence, bypassesOwner: true);
        return result is Outcome.NotApplied { Cause: Cause.AskOwner }
            ? await ChangeAtAsync(owner, key, dispatch, deadline)
            : result;
    }

    private async Task<Outcome> ChangeAtAsync(NodeId owner, Key key, IForwardable request, Deadline deadline) =>
        await SendAsync(owner, new PeerRequest.Forward(key, request, 0), deadline).OffScheduler() switch
        {
            // The request was never sent. If it had been, proposing it here could apply it twice (rule R17).
            null => await operations.RunAsync(key, request, deadline),
            PeerReply.Written written => written.Result,
            _ => Silent(owner),
        };

    /// <summary>
    /// Sends an operation to the owner over the peer stream, where the request and its response share frames with the
    /// Paxos messages.
    /// </summary>
    /// <param name="request">The request. This method sets its deadline.</param>
    /// <returns>Null if nothing was sent, because the owner is this node or is suspected.</returns>
    private Task<PeerReply?> SendAsync(NodeId owner, PeerRequest.ForOwner request, Deadline deadline)
    {
        if (links.Find(owner) is not { } link) return Task.FromResult<PeerReply?>(null);
        var done = new TaskCompletionSource<PeerReply?>(TaskCreationOptions.RunContinuationsAsynchronously);
        var left = clock.Until(deadline);
        var reply = (Action<PeerReply>)done.SetResult;
        var span = request is PeerRequest.Forward
            ? NodeTraces.Begin("forward", ActivityKind.Client, NodeTraces.Current, owner)
            : null;
        // A clock that was never set shows 1970, and the wire format has no negative times.
        request = request with { Deadline = Math.Max(0, link.UnixNow + left), Trace = span?.Context };
        if (!link.TrySend(request, span?.EndingWith(reply) ?? reply, TimeSpan.FromMilliseconds(left) + ReplyMargin))
            done.SetResult(null);
        return done.Task;
    }
}
