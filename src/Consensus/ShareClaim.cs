namespace OrleansKv.Consensus;

/// <summary>
/// One proposer's exclusive right to write its key under a <see cref="ShareTerm"/>, without a prepare (rules R57 and
/// R127). The next claim builds on the row of this node's replica, so this one lasts until that row has everything that
/// was sent under it. Not thread-safe.
/// </summary>
/// <param name="term">The term of the key; nothing was sent under it.</param>
public sealed class ShareClaim(ShareTerm share, Key key, Ballot term)
{
    /// <summary>The proposer's rounds of the first and the last accept; 0: none was sent.</summary>
    private (long First, long Last) _rounds;

    /// <summary>
    /// Whether this node's replica has stored the last accept, or will refuse every claim of the key.
    /// </summary>
    private bool _isSettled = true;
    private bool _isGivenUp;

    public Ballot Term => term;

    internal long Epoch => ClearEpochs.Of(key, share.Request.Epoch);

    internal long ConfigurationEpoch => share.ConfigurationEpoch;

    /// <summary>Derives from this node's row alone what a prepare at a majority would have returned.</summary>
    /// <param name="row">It must have been read after the key was claimed.</param>
    /// <param name="state">It must have been read after the row.</param>
    /// <returns>Null if the key needs a prepare.</returns>
    public Reply.Promise? PromiseOf(Register? row, ReplicaState state)
    {
        if (row?.Entry?.Epoch > Epoch) return null;
        var reply = Acceptor.On(state, row, new Request.Prepare(key, Epoch, term)).Reply;
        if (reply is Reply.Rejected rejected && rejected.Promised != row?.Promised) share.IsDoubted = true;
        // If floors refuse the accept that begins a key, its outcome may be unknown (rule R16).
        return reply is Reply.Promise own && (own.Entry is not null || !share.IsDoubted)
            ? own with { Revision = Math.Max(own.Revision, share.Revision) }
            : null;
    }

    /// <summary>
    /// Saves this claim's term, whose last accept is chosen, so that the key's next claim can resume it.
    /// </summary>
    internal void Park(Ballot last) => share.Parked.Add((last, ConfigurationEpoch));

    /// <summary>
    /// Resumes the term that an earlier claim of the key saved, if the key's row still has that term's last ballot.
    /// </summary>
    /// <returns>Whether the row is of a parked claim, whose term this one now has.</returns>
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
        share.AddUnsettled();

        // Until this node's replica has the last accept, the next claim would build on a stale row (rule R127).
        if (_isSettled) share.End(key);
    }

    internal void Sent(long round)
    {
        Invariant.Check(!_isGivenUp, "nothing is sent under a claim that was given up (R127)");
        (_rounds, _isSettled) = ((_rounds.First == 0 ? round : _rounds.First, round), false);
    }

    /// <summary>
    /// Learns from a reply to the proposer whether the claim may end. Also called after <see cref="GiveUp"/>.
    /// </summary>
    internal void Answered(NodeId from, long round, Reply reply)
    {
        var isOutranked = reply is Reply.Rejected rejected && rejected.Promised.Outranks(term);
        if (isOutranked && round == _rounds.First) share.IsDoubted = true;
        if (_isSettled || from != term.Node || round != _rounds.Last) return;
        _isSettled = reply is Reply.Acceptance || isOutranked;
        if (_isSettled && _isGivenUp) share.End(key);
    }
}
