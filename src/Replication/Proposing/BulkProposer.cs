using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Reads;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Does the I/O for a <see cref="BulkRound"/>: claims idle keys of this node's share, and sends their accepts to each
/// replica in one message (rule R210).
/// </summary>
internal sealed class BulkProposer(
    ReplicaSet replicas, OperationClock clock, ProposalGate gate, WaitingOperations waiting, OwnShare share,
    ProposerCache cache, Replica own, IProposerClock clocks, RoundCounts rounds)
{
    /// <summary>Proposes at most one change of each key. A null attempt is skipped.</summary>
    /// <returns>The outcomes, in the same order; null for a change that was not sent.</returns>
    public async Task<Outcome?[]> ProposeAsync(IReadOnlyList<(Key Key, ChangeAttempt? Attempt)> all, Deadline deadline)
    {
        var outcomes = new Outcome?[all.Count];
        var bytes = all.Sum(one => one.Attempt?.Change.Value?.Bytes.Length ?? 0);
        if (share.Term is null || !replicas.ReachesMajority || !waiting.TryEnter(bytes)) return outcomes;
        try
        {
            var cold = await FetchAsync(all.Select(one => one.Key), deadline.NotAfter(clock.RoundEnd)).OffScheduler();
            if (clock.IsPast(deadline)) return outcomes;
            var round = new BulkRound(replicas.Terms, own.DroppedIds, clocks);
            var sent = new List<int>(all.Count);
            foreach (var (i, (key, attempt)) in all.Index())
            {
                // A fetch may have failed, or later ones may have evicted its row (rule R158).
                if (attempt is null || (cold.Contains(key) && own.Rows.IsCold(key))) continue;
                if (TryAdd(round, key, new(attempt, deadline.Milliseconds))) sent.Add(i);
            }
            if (sent.Count > 0) await RunAsync(round).OffScheduler();
            lock (round)
                foreach (var (index, i) in sent.Index())
                    outcomes[i] = round.OutcomeOf(index);
            return outcomes;
        }
        finally
        {
            waiting.Leave(bytes);
        }
    }

    /// <summary>Loads the rows that are not in memory, so that this thread does not wait for the disk.</summary>
    /// <returns>The keys whose rows had to be fetched.</returns>
    private async Task<HashSet<Key>> FetchAsync(IEnumerable<Key> keys, Deadline deadline)
    {
        HashSet<Key> cold = [.. keys.Where(own.Rows.IsCold)];
        await Task.WhenAll(cold.Select(key => own.Rows.FetchAsync(key, clock, deadline))).OffScheduler();
        return cold;
    }

    private bool TryAdd(BulkRound round, Key key, Proposal proposal)
    {
        // A key that is in use keeps its proposer, whose term a claim would only disturb.
        if (cache.Contains(key) || ControlKeys.Contain(key) || gate.RefusalOf(key, proposal) is not null) return false;

        // The claim comes before the row is read, so that no two proposers build on the same row (rule R57).
        if (share.Term?.TryClaim(key, replicas.Terms) is not { } claim) return false;
        if (own.TryReadRow(key, out var row) && claim.PromiseOf(row, own.Store.State) is { } promise)
            return round.TryAdd(key, proposal, claim, promise);
        claim.GiveUp();
        return false;
    }

    /// <summary>Sends the accepts, and waits until each is decided or the round has timed out.</summary>
    private async Task RunAsync(BulkRound round)
    {
        var decided = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = clock.At(clock.RoundEnd, () => decided.TrySetResult());
        var request = new PeerRequest.Accepts(round.Accepts) { ConfigurationEpoch = round.Quorum.ConfigurationEpoch };
        foreach (var accept in round.Accepts) rounds.Count(accept);
        foreach (var link in replicas.LinksOf(round.Quorum)) link.Send(request, reply => Receive(link.Node, reply));
        await decided.Task.OffScheduler();

        void Receive(NodeId from, PeerReply reply)
        {
            var each = reply is PeerReply.Accepts(var all) && all.Count == round.Accepts.Count ? all : null;
            var failure = each is null ? reply.ToReply() : null;
            lock (round)
            {
                for (var i = 0; i < round.Accepts.Count; i++) round.Receive(from, i, failure ?? each![i]);
                if (round.IsDecided) decided.TrySetResult();
            }
        }
    }
}
