using OrleansKv.Consensus;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication.Proposing;

/// <summary>
/// Finds a term that lets a key's new proposer skip the prepare. It either claims the key under the share term, which
/// this node has prepared for all its keys, or resumes the term of an evicted proposer (rules R12, R57 and R127).
/// </summary>
internal sealed class InitialTerm(Key key, OwnShare ownShare, ParkedTerms parked, ITermSource terms, Replica own)
{
    private volatile bool _isTaken;

    /// <summary>
    /// The term that this node had prepared for all its keys, as of the proposer's last operation. When that term is
    /// replaced, the proposer claims the new one.
    /// </summary>
    private volatile ShareTerm? _share;

    /// <summary>
    /// Reads this node's row of the key, and claims the key if possible. Called outside the proposer's lock, because it
    /// may read the disk. A stale row is harmless: it yields a term that another proposer has already resumed, or that
    /// the other replicas reject.
    /// </summary>
    public Found Find()
    {
        var share = ownShare.Term;
        var mayClaim = !_isTaken || share != _share;
        if (mayClaim) _share = share;
        var claim = mayClaim ? share?.TryClaim(key, terms) : null; // before the row is read (rule R57)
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
    /// Gives the proposer the term that was found, under the proposer's lock. The proposer also learns whether the term
    /// is still promised here: an accept under the old term would be refused, and after many changes by another node
    /// its outcome could be unknown (rule R16).
    /// </summary>
    public void ApplyTo(Found found, Proposer proposer)
    {
        var configuration = terms.ConfigurationEpoch;
        if (_isTaken) ClaimAgain(found, proposer);
        else if (found.Claimed is var (claim, promise)) proposer.Adopt(claim, promise);
        else if (parked.TryTake(found.Row, own.Node, configuration) is var (last, chosen))
            proposer.Resume(last, chosen, configuration);
        _isTaken = true;
        if (proposer.IsBetweenRounds) proposer.Observe(found.Promised);
    }

    /// <summary>Leaves the term of a proposer that ends to the key's next proposer (rule R12).</summary>
    public void Park(Proposer proposer) => parked.Add(proposer.Park());

    private static void ClaimAgain(Found found, Proposer proposer)
    {
        if (found.Claimed is not var (claim, promise) || proposer.TryAdoptAgain(claim, promise)) return;
        claim.GiveUp();
        if (proposer.IsBetweenRounds) proposer.Observe(claim.Term);
    }

    /// <summary>What this node's replica holds of the key.</summary>
    /// <param name="Promised">None if the key was claimed.</param>
    public readonly record struct Found(Register? Row, Ballot Promised, (ShareClaim Claim, Reply.Promise Own)? Claimed)
    {
        public void Discard() => Claimed?.Claim.GiveUp();
    }
}
