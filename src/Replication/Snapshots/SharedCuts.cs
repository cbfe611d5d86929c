using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Proposing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// Takes the snapshots for listings: aligns a majority, so that all its entries are chosen, and shares one cut among
/// the listings that wait for it (rules R200 to R203).
/// </summary>
internal sealed class SharedCuts(
    ReplicaSet replicas, OperationClock clock, Seeds seeds, Replica replica, ReplicaAlignment own,
    Action<string, Exception> reportError)
{
    /// <summary>
    /// The fewest milliseconds between two holds. It exceeds the replicas' own limit, which leaves a turn to the
    /// backups that share that limit.
    /// </summary>
    private const int HoldInterval = CutChain.HoldInterval + 150;

    /// <summary>Milliseconds between attempts without a hold, which succeed as soon as the writes stop.</summary>
    private const int RetryPause = 200;

    /// <summary>
    /// The most rounds of one attempt. One copies the differences, the next proves that none is left, and a third
    /// allows for a write that was in flight.
    /// </summary>
    private const int MaxRounds = 3;

    private const string Busy = "The replicas did not get the same writes within the time that they can pause.";

    /// <summary>The listings that wait for a cut, oldest first. Also the lock for <see cref="_isRunning"/>.</summary>
    private readonly List<Waiter> _waiting = [];
    private bool _isRunning;

    /// <summary>When writes may be held again, on <see cref="OperationClock.Now"/>.</summary>
    private long _nextHold;

    /// <summary>Selects the peers of the majority. It advances when one of them fails.</summary>
    private int _turn;

    /// <summary>Replies with snapshots that are taken after this call, or with the reason why there are none.</summary>
    /// <param name="reply">Gets Unreachable only if another node may do better.</param>
    public void Join(PeerRequest.JoinCut request, Action<PeerReply> reply)
    {
        lock (_waiting)
        {
            _waiting.Add(new(request.Caller, new(clock.Now + (clock.Timing.Operation / 2)), reply));
            if (_isRunning) return;
            _isRunning = true;
        }
        _ = RunAsync();
    }

    private async Task RunAsync()
    {
        while (true)
        {
            Failure? failure;
            try
            {
                failure = await TryCutAsync();
            }
            catch (Exception e)
            {
                reportError("taking a snapshot for a listing", e);
                failure = new(e.Message, replicas.Self);
            }
            if (failure is not null) Refuse(failure);
            lock (_waiting)
            {
                _isRunning = _waiting.Count > 0;
                if (!_isRunning) return;
            }
            if (failure is null) continue;
            var untilHold = _nextHold - clock.Now;
            await clock.PauseAsync(untilHold is > 0 and < RetryPause ? (int)untilHold : RetryPause, default);
        }
    }

    /// <summary>Refuses the listings that have waited long enough, or all if this node is the obstacle.</summary>
    private void Refuse(Failure failure)
    {
        if (failure.Node is not null) _turn = (_turn + 1) % 64;
        var isOwn = failure.Node == replicas.Self;
        Waiter[] refused;
        lock (_waiting)
        {
            refused = [.. _waiting.TakeWhile(waiter => isOwn || clock.IsPast(waiter.Deadline))];
            _waiting.RemoveRange(0, refused.Length);
        }
        foreach (var waiter in refused)
            waiter.Reply(isOwn ? new PeerReply.Unreachable(failure.Problem) : new PeerReply.Snapshot(failure.Problem));
    }

    /// <summary>Makes one attempt without pausing writes, and then one with a hold if that is due.</summary>
    /// <returns>Null if the listings have their snapshots.</returns>
    private async Task<Failure?> TryCutAsync()
    {
        var quorum = replicas.Quorum;
        if ((replicas.SmallestQuorum(quorum, link => link.HasRoom || link.Node == replicas.Self, _turn)
            ?? replicas.SmallestQuorum(quorum, _ => true, _turn)) is not { } nodes)
            return new(Refusals.NoAnswer, replicas.Self);

        // The peers come first: a lost peer also fails this node's own examination, and is the one to replace.
        var members = replicas.LinksOf(quorum).Where(link => nodes.Contains(link.Node)).Reverse().ToArray();
        var align = new PeerRequest.Align(nodes, Holds: false) { ConfigurationEpoch = quorum.ConfigurationEpoch };
        var report = align with { Peers = default };

        // Before a hold, one round is enough to leave little for the members to examine while writes wait.
        var failure = await TryAlignAsync(members, report, align, rounds: clock.Now < _nextHold ? MaxRounds : 1);
        if (failure is not { Node: null } || clock.Now < _nextHold) return failure;
        _nextHold = clock.Now + HoldInterval;
        failure = await TryAlignAsync(members, report with { Holds = true }, align, MaxRounds);
        if (failure is not null)
            foreach (var member in members)
                Send(member, new PeerRequest.AlignedCut(0, []), _ => { });
        return failure;
    }

    /// <summary>Repeats a round in which the members examine each other, until it changes nothing.</summary>
    /// <param name="first">The request for the first reports, which examines nothing.</param>
    private async Task<Failure?> TryAlignAsync(
        IReplicaLink[] members, PeerRequest.Align first, PeerRequest.Align align, int rounds)
    {
        PeerReply.Aligned[] before = [];
        for (var round = 0; round <= rounds; round++)
        {
            var replies = await Task.WhenAll(members.Select(member => AskAsync(member, round == 0 ? first : align)));
            if (Array.FindIndex(replies, reply => reply is not PeerReply.Aligned) is >= 0 and var failed)
                return FailureOf(members[failed], replies[failed], isHold: round == 0 && first.Holds);
            var reports = Array.ConvertAll(replies, reply => (PeerReply.Aligned)reply);

            // No member has stored anything since before the others examined it, so all have the same entries. Their
            // clear epochs may still differ, because an epoch is no entry (rule R200).
            if (reports.SequenceEqual(before) && reports.All(other => other.Epoch == reports[0].Epoch))
                return await CutAsync(members, reports);
            before = reports;
        }
        return new(Busy, null);
    }

    /// <summary>
    /// Has the members take their snapshots. Each does so only if it is still as it has reported, so the snapshots show
    /// the instant of this call, which is after the arrival of every waiting listing (rules R201 and R203).
    /// </summary>
    private async Task<Failure?> CutAsync(IReplicaLink[] members, PeerReply.Aligned[] reports)
    {
        Waiter[] served;
        lock (_waiting) served = [.. _waiting.Take(Limits.PageKeys)];
        var ids = Array.ConvertAll(served, waiter => CutIds.Next(waiter.Caller, seeds));
        var replies = await Task.WhenAll(
            members.Select((member, i) => AskAsync(member, new PeerRequest.AlignedCut(reports[i].LastChange, ids))));
        if (replies.Any(reply => CutChain.ProblemOf(reply) is not null))
        {
            foreach (var member in members.Where((_, i) => replies[i] is not PeerReply.Snapshot { Problem: not null }))
                foreach (var id in ids)
                    member.Send(new PeerRequest.Release(id), _ => { });
            return new(Busy, null);
        }
        lock (_waiting) _waiting.RemoveRange(0, served.Length);
        var holders = NodeSet.Of(members.Select(member => member.Node));
        foreach (var (waiter, id) in served.Zip(ids))
            waiter.Reply(new PeerReply.Joined(replica.Snapshots.Has(id) ? id : 0, holders));
        return null;
    }

    /// <param name="isHold">Whether the member was asked to hold. A refusal then only means "not yet".</param>
    private static Failure FailureOf(IReplicaLink member, PeerReply reply, bool isHold) => reply switch
    {
        PeerReply.Snapshot { Problem: { } problem } => new(problem, isHold ? null : member.Node),
        _ => new($"{member.Node} did not catch up with its peers in time.", member.Node),
    };

    private Task<PeerReply> AskAsync(IReplicaLink member, PeerRequest request) =>
        ReplicaLinkExtensions.WithinRoundAsync(replicas, reply => Send(member, request, reply));

    private void Send(IReplicaLink member, PeerRequest request, Action<PeerReply> reply)
    {
        if (member.Node != replicas.Self) member.Send(request, reply);
        else if (!member.IsVoting) reply(new PeerReply.Snapshot($"{member.Node} has no vote."));
        else if (request is PeerRequest.Align align) _ = own.AnswerAsync(align, reply);
        else reply(own.Answer((PeerRequest.AlignedCut)request));
    }

    private sealed record Waiter(long Caller, Deadline Deadline, Action<PeerReply> Reply);

    /// <param name="Node">The member that failed; null if the members were only too busy with writes.</param>
    private sealed record Failure(string Problem, NodeId? Node);
}
