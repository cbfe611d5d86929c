namespace OrleansKv.Consensus;

/// <summary>
/// One proposer's exclusive right to write its key under a <see cref="ShareTerm"/>, without a prepare (rules R57 and
/// R127). The key's next claim will start from this node's row, so this claim lasts until that row has every accept
/// that was sent under it. Not thread-safe.
/// </summary>
/// <param name="term">The term reserved for the key, not used yet.</param>
internal sealed class ShareClaim(ShareTerm share, Key key, Ballot term)
{
    /// <summary>The proposer's round numbers of the first and the last accept; 0 if none was sent.</summary>
    private (long First, long Last) _rounds;

    /// <summary>Whether this node's replica has stored the last accept, or will refuse all claims of the key.</summary>
    private bool _mayEnd = true;
    private bool _isGivenUp;

    public Ballot Term => term;

    internal long Epoch => ClearEpochs.Of(key, share.Request.Epoch);

    internal long ConfigurationEpoch => share.ConfigurationEpoch;

    /// <summary>Derives from this node's row alone what a prepare at a majority would have returned.</summary>
    /// <param name="row">This node's row of the key, read after the key was claimed.</param>
    /// <param name="state">The replica's state, read after the row.</param>
    /// <returns>Null if the key needs a prepare.</returns>
    public Reply.Promise? PromiseOf(Register? row, ReplicaState state)
    {
        if (row?.Entry?.Epoch > Epoch) return null;
        var reply = Acceptor.On(state, row, new Request.Prepare(key, Epoch, term)).Reply;
        if (reply is Reply.Rejected rejected && rejected.Promised != row?.Promised) share.IsDoubted = true;
        // If the term is in doubt, prepare a new key: a rejected first accept may leave its outcome unknown (R16).
        return reply is Reply.Promise own && (own.Entry is not null || !share.IsDoubted)
            ? own with { Revision = Math.Max(own.Revision, share.Revision) }
            : null;
    }

    /// <summary>Saves this claim's term, whose last accept is chosen, for the key's next claim to resume.</summary>
    internal void Park(Ballot last) => share.Parked.Add((last, ConfigurationEpoch));

    /// <summary>
    /// Resumes the term that an earlier claim of the key saved, if the key's row still has that term's last ballot.
    /// </summary>
    /// <returns>Whether this claim has taken over a saved term.</returns>
    internal bool TryResume(Reply.Promise own)
    {
        var row = new Register(own.Accepted, own.Accepted, own.Entry);
        if (share.Parked.TryTake(row, term.Node, ConfigurationEpoch) is null) return false;
        term = own.Accepted.Term;
        return true;
    }

    /// <summary>Gives up the claim: nothing more will be sent under it.</summary>
    public void GiveUp()
    {
        if (_isGivenUp) return;
        _isGivenUp = true;
        share.AddGivenUp();

        // Until this node's replica has the last accept, the next claim would build on a stale row (rule R127).
        if (_mayEnd) share.End(key);
    }

    internal void Sent(long round)
    {
        Invariant.Check(!_isGivenUp, "nothing is sent under a claim that was given up (R127)");
        (_rounds, _mayEnd) = ((_rounds.First == 0 ? round : _rounds.First, round), false);
    }

    /// <summary>
    /// Handles a reply to the proposer, which may let the claim end. Also called after <see cref="GiveUp"/>.
    /// </summary>
    internal void Answered(NodeId from, long round, Reply reply)
    {
        var isOutranked = reply is Reply.Rejected rejected && rejected.Promised.Outranks(term);
        if (isOutranked && round == _rounds.First) share.IsDoubted = true;
        if (_mayEnd || from != term.Node || round != _rounds.Last) return;
        _mayEnd = reply is Reply.Acceptance || isOutranked;
        if (_mayEnd && _isGivenUp) share.End(key);
    }
}
