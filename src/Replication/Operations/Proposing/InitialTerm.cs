using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Finds the term under which a key's proposer begins without a prepare: a part of this node's share term, or one that
/// was parked for the key (rules R12, R57 and R127).
/// </summary>
internal sealed class InitialTerm(Key key, ClusterContext cluster, Replica own)
{
    private volatile bool _isTaken;

    /// <summary>
    /// Called outside the lock of the proposer, because it may read the disk. A row that is outdated when it is used
    /// leads to a term that another proposer has resumed, or that the other replicas reject.
    /// </summary>
    public Found Find()
    {
        var claim = _isTaken ? null : cluster.Share?.TryClaim(key, cluster.Terms); // before the row is read (rule R57)
        if (!own.TryReadRow(key, out var row))
        {
            claim?.GiveUp();
            return default;
        }
        var state = own.Store.State;
        if (claim?.PromiseOf(row, state) is { } promise) return new(row, Ballot.None, (claim, promise));
        claim?.GiveUp();
        return new(row, Acceptor.Promised(state, row, key), null);
    }

    /// <summary>
    /// Called under the lock. Has the proposer take the term that was found, before its first operation. It also learns
    /// whether the term is still promised here: an accept under the old term would be refused, and after many changes
    /// by another node its outcome could be unknown (rule R16).
    /// </summary>
    public void ApplyTo(Found found, Proposer proposer)
    {
        var configuration = cluster.Terms.ConfigurationEpoch;
        if (_isTaken) found.Discard();
        else if (found.Claimed is var (claim, promise)) proposer.Adopt(claim, promise);
        else if (cluster.Parked.TryTake(found.Row, cluster.Self, configuration) is var (last, chosen))
            proposer.Resume(last, chosen, configuration);
        _isTaken = true;
        if (proposer.IsBetweenRounds) proposer.Observe(found.Promised);
    }

    /// <summary>What this node's replica holds of the key.</summary>
    /// <param name="Promised">None if the key was claimed.</param>
    public readonly record struct Found(Register? Row, Ballot Promised, (ShareClaim Claim, Reply.Promise Own)? Claimed)
    {
        public void Discard() => Claimed?.Claim.GiveUp();
    }
}
