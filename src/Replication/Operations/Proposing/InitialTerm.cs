using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// Finds the term under which a key's proposer begins without a prepare: one that was parked for the key, or a part of
/// this node's share term if the key is new (rules R12 and R57). Members are called under the lock of the proposer,
/// unless they say otherwise.
/// </summary>
internal sealed class InitialTerm(Key key, ClusterContext cluster, Replica own)
{
    private volatile bool _isTaken;

    /// <summary>The claim of a new key until this node's replica has stored it; otherwise null. Any thread.</summary>
    public ShareClaim? Claim { get; private set; }

    /// <summary>
    /// Outside the lock, because it may read the disk. A row that is outdated when it is used leads to a term that
    /// another proposer has resumed, or that the other replicas reject.
    /// </summary>
    /// <returns>
    /// The row of this node's replica, or a claim if it has none and the key belongs to this node's share. Both are
    /// null if the first round is a prepare. For later operations, the row shows whether the term is still held.
    /// </returns>
    public (Register? Row, ShareClaim? Claim) Find()
    {
        if (_isTaken) return (own.TryReadRow(key, out var current) ? current : null, null);
        var claim = cluster.Share?.TryClaim(key, cluster.Terms); // before the row is read (rule R57)
        if (claim is null && cluster.Parked.IsEmpty) return default;
        if (!own.TryReadRow(key, out var row)) return default; // not absent: a claim stays in doubt
        var state = own.Store.State;
        if (row is null && claim?.Term > Ballot.Max(state.Floor.Ballot, state.Seal)) return (null, claim);
        if (row is null) claim?.InvalidateShare(); // keys were erased that are newer than the share term
        claim?.Release();
        return (row, null);
    }

    /// <summary>
    /// Has the proposer take the term that was found, before its first operation. Later it learns whether another node
    /// has taken the key over meanwhile: an accept under the old term would be refused, and after many changes by the
    /// other node its outcome could be unknown (rule R16).
    /// </summary>
    public void ApplyTo((Register? Row, ShareClaim? Claim) found, Proposer proposer)
    {
        var (row, claim) = found;
        if (_isTaken)
        {
            claim?.Release();
            if (row is not null && proposer.IsBetweenRounds) proposer.Observe(row.Promised);
            return;
        }
        _isTaken = true;
        var configuration = cluster.Terms.ConfigurationEpoch;
        if (claim is not null)
        {
            Claim = claim;
            var revision = Math.Max(claim.Revision, own.Store.State.Floor.Revision);
            proposer.Resume(claim.Term, Entry.Unwritten(claim.Epoch, revision), claim.ConfigurationEpoch);
        }
        else if (cluster.Parked.TryTake(row, own.Store.Identity.Node, configuration) is { } term)
            proposer.Resume(term.Last, term.Chosen, configuration);
    }

    /// <summary>This node's replica has stored the key: it is no longer absent here.</summary>
    public void EndClaim()
    {
        Claim?.Release();
        Claim = null;
    }
}
