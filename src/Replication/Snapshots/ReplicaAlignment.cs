using OrleansKv.Consensus;
using OrleansKv.Replication.CatchUp;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Snapshots;

/// <summary>
/// This replica's part in an aligned cut: it catches up with the rest of a majority until all have the same entries,
/// and then takes a snapshot (rules R200 to R202). <see cref="SharedCuts"/> sends the requests.
/// </summary>
internal sealed class ReplicaAlignment(OperationClock clock, Replica replica, CatchUpService catchUp, CutChain chain)
{
    /// <summary>The timer that ends the latest hold, in case its cut never arrives.</summary>
    private ITimer? _limit;

    /// <summary>
    /// The longest hold in milliseconds: twice a backup's, because an alignment takes several round trips. It is still
    /// less than half the timeout of a round.
    /// </summary>
    private int LongestHold => 2 * chain.LongestHold;

    /// <summary>Examines everything that the given peers hold, and reports this replica's last change.</summary>
    /// <param name="reply">Called at most once; perhaps never, if one of the peers is lost.</param>
    public async Task AnswerAsync(PeerRequest.Align request, Action<PeerReply> reply)
    {
        var problem = request.Holds && !await TryHoldAsync()
            ? $"{replica.Node} can pause its writes only once per second."
            : await ExamineAsync(request.Peers - NodeSet.Of(replica.Node));

        // The change number is read first. A later clear or configuration raises it, which the next step detects.
        var store = replica.Store;
        var report = new PeerReply.Aligned(LastChange: store.LastChange, Epoch: store.State.Epoch);
        if (store.ConfigurationEpoch != request.ConfigurationEpoch)
            problem = $"{replica.Node} is in another configuration of the cluster.";
        reply(problem is null ? report : new PeerReply.Snapshot(problem));
    }

    public PeerReply Answer(PeerRequest.AlignedCut cut)
    {
        var problem = cut.Ids.Count == 0 ? null : replica.Snapshots.TakeShared(cut);
        replica.Held.End();
        return new PeerReply.Snapshot(problem);
    }

    /// <returns>Why a peer was not examined; null if all were.</returns>
    private async Task<string?> ExamineAsync(NodeSet peers)
    {
        var pulls = peers.ToArray().Select(catchUp.For).ToArray();
        var copies = pulls.OfType<PeerCatchUp>().Select(pull => pull.CopyNowAsync()).ToArray();

        // A long catch-up is not awaited, because another majority may be ready now.
        var isExamined = pulls.All(pull => pull is { IsCaughtUp: true })
            && !(await Task.WhenAll(copies)).Contains(false);
        return isExamined ? null : $"{replica.Node} has not caught up with its peers.";
    }

    /// <summary>Holds back the requests of proposers, and waits until those before them are committed.</summary>
    /// <returns>False if writes were paused too recently, or the writer takes no work.</returns>
    private async Task<bool> TryHoldAsync()
    {
        var isHolding = false;
        try
        {
            await replica.AmendAsync(_ =>
            {
                isHolding = chain.TryTakeHold(isAdmin: false);
                if (!isHolding) return;
                replica.Held.Begin();
                _limit?.Dispose();
                _limit = clock.At(new(clock.Now + LongestHold), replica.Held.End);
            });
        }
        catch (IOException)
        {
            return false;
        }
        return isHolding;
    }
}
