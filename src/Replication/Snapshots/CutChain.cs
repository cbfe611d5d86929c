using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// This replica's part in a cut: snapshots of one point in time at a majority, for a backup (rules R79 and R80). Runs
/// directly on the writer and stream threads, because writes are paused meanwhile.
/// </summary>
internal sealed class CutChain(ReplicaSet replicas, OperationClock clock, Replica replica)
{
    /// <summary>
    /// The fewest milliseconds between two pauses of this replica's writes. A snapshot in between succeeds only if
    /// nothing is written meanwhile.
    /// </summary>
    public const int HoldInterval = 1000;

    /// <summary>
    /// When writes may be paused again, on <see cref="OperationClock.Now"/>. Only the writer thread uses it.
    /// </summary>
    private long _nextHold;

    /// <summary>
    /// Like <see cref="_nextHold"/>, for listings and non-admin callers, so that they cannot use up every pause.
    /// </summary>
    private long _nextNonAdminHold;

    /// <summary>
    /// The longest pause of writes, in milliseconds: short enough that no peer is suspected and no round times out.
    /// </summary>
    public int LongestHold => Math.Min(200, Math.Min(clock.Timing.Suspicion, clock.Timing.Round) / 5);

    /// <summary>
    /// Takes this replica's snapshot, and passes the request on to the next replica. Replies exactly once. After a
    /// failure this replica keeps no snapshot.
    /// </summary>
    public void Answer(PeerRequest.Cut cut, Action<PeerReply> reply)
    {
        // The last replica must not wait for its writer, which may be held by a cut that is waiting for the sender.
        if (cut.Rest.IsEmpty) reply(new PeerReply.Snapshot(replica.Snapshots.Take(cut)));
        else replica.Hold(hold => PassOn(cut, hold, reply), why => reply(new PeerReply.Snapshot(why)));
    }

    /// <summary>Uses up the next pause of writes for this kind of caller, if one is due. Writer thread only.</summary>
    public bool TryTakeHold(bool isAdmin)
    {
        ref var nextHold = ref isAdmin ? ref _nextHold : ref _nextNonAdminHold;
        if (clock.Now < nextHold) return false;
        nextHold = clock.Now + HoldInterval;
        return true;
    }

    private void PassOn(PeerRequest.Cut cut, CommitHold hold, Action<PeerReply> reply)
    {
        var next = replicas.Links.Skip(1).FirstOrDefault(link => cut.Rest.Contains(link.Node));
        var refusal = next is null ? $"The voters have changed at {replicas.Self}." : replica.Snapshots.Take(cut);
        if (refusal is not null)
        {
            hold.End();
            reply(new PeerReply.Snapshot(refusal));
            return;
        }
        if (!TryTakeHold(isAdmin: !CutIds.IsNonAdmin(cut.Id))) hold.End();
        var limit = clock.Time.CreateTimer(
            _ => hold.End(), null, TimeSpan.FromMilliseconds(LongestHold), Timeout.InfiniteTimeSpan);
        next!.Send(cut with { Rest = cut.Rest - NodeSet.Of([next.Node]) }, answer =>
        {
            // If this replica has written since its snapshot, the snapshots may not be of the same instant (rule R80).
            var problem = ProblemOf(answer) ?? (hold.IsUnbroken ? null : TooSlow(next.Node));
            hold.End();
            limit.Dispose();
            if (problem is not null) replica.Snapshots.Release(cut.Id);
            reply(new PeerReply.Snapshot(problem));
        });
    }

    /// <returns>Null if the rest of the chain has its snapshots.</returns>
    public static string? ProblemOf(PeerReply answer) => answer switch
    {
        PeerReply.Snapshot done => done.Problem,
        PeerReply.Unreachable lost => lost.Reason,
        _ => $"{answer.GetType().Name} is not an answer to a cut.",
    };

    private string TooSlow(NodeId peer) =>
        $"{peer} did not take its snapshot in time: {replicas.Self} can pause its writes for only {LongestHold} ms "
        + "per second.";
}
