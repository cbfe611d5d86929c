namespace OrleansKv.Consensus;

/// <summary>
/// One round of accepts for many idle keys, each under its own claim of the share term (rule R210). Each accept is the
/// one that the key's proposer would send first, and has its own majority. The round never tries again: a key that it
/// does not take, or whose accept is lost, is left to a proposer.
/// </summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class BulkRound(ITermSource terms, DroppedIds? droppedIds, IProposerClock? clock)
{
    /// <summary>The size of the largest entry that a round takes. Larger ones gain little, and need a budget.</summary>
    public const int MaxEntryBytes = 16 * 1024;

    /// <summary>The size at which a round takes no more entries, so that its message fits into a frame.</summary>
    public const int MaxBytes = 1024 * 1024;

    /// <summary>The round number for the claims, each of which sends one accept.</summary>
    private const long OnlyRound = 1;

    private static readonly Outcome Lost = new Outcome.Unknown("No majority of the replicas answered in time.");

    private readonly List<Request.Accept> _accepts = [];
    private readonly List<(ShareClaim Claim, Tally Tally, Outcome Result)> _keys = [];
    private readonly AdoptedEntry _adopted = new();
    private long _bytes;

    public Quorum Quorum { get; } = terms.Quorum;

    /// <summary>The accepts to send to every voter, in the order in which their keys were added.</summary>
    public IReadOnlyList<Request.Accept> Accepts => _accepts;

    /// <summary>Whether every accept is chosen, or can no longer reach a majority.</summary>
    public bool IsDecided => _keys.TrueForAll(key => key.Tally.IsWon || key.Tally.IsLost);

    /// <summary>
    /// Decides a change on the row of this node's replica, and adds its accept if it commits. Gives the claim up in any
    /// case: it then ends as soon as this node's replica has the accept (rule R127).
    /// </summary>
    /// <param name="own">The promise of this node's replica, from <see cref="ShareClaim.PromiseOf"/>.</param>
    /// <returns>False if nothing is sent for the change.</returns>
    public bool TryAdd(Key key, Proposal proposal, ShareClaim claim, Reply.Promise own)
    {
        _adopted.Clear();
        _adopted.Add(own);
        var batch = Decide(key, proposal, claim);
        if (batch is not null)
        {
            _accepts.Add(new(key, claim.Epoch, claim.Term.Next(), batch.Entry) { Replaces = _adopted.Accepted });
            _keys.Add((claim, new(Quorum), batch.Items[0].Result));
            _bytes += batch.Entry.Bytes + (3 * key.Text.Length);
            claim.Sent(OnlyRound);
        }
        claim.GiveUp();
        return batch is not null;
    }

    /// <summary>Counts a replica's reply to one accept. A late one may still end the claim.</summary>
    public void Receive(NodeId from, int index, Reply reply)
    {
        var (claim, tally, _) = _keys[index];
        if (reply is Reply.Rejected rejected) terms.Observe(rejected.Promised);
        claim.Answered(from, OnlyRound, reply);
        tally.Add(from, reply is Reply.Acceptance);
    }

    /// <summary>The result of a change. An accept without a majority may still be chosen later (rule R9).</summary>
    public Outcome OutcomeOf(int index) => _keys[index].Tally.IsWon ? _keys[index].Result : Lost;

    /// <returns>Null if the change needs a proposer.</returns>
    private Batch? Decide(Key key, Proposal proposal, ShareClaim claim)
    {
        // The majorities of other voters have not promised the share term (rule R45).
        if (claim.ConfigurationEpoch != Quorum.ConfigurationEpoch || _bytes >= MaxBytes) return null;
        var start = _adopted.Entry ?? Entry.Unwritten(claim.Epoch, _adopted.HighestRevision);
        var batch = new Batch(start, Limits.AppliedChanges, size: 1)
        {
            Counter = claim.Term.Counter,
            DroppedIds = droppedIds,
            Key = key,
            Clock = clock,
        };

        // Any other result may need a wait for a lock, an expiry or a search for an earlier attempt.
        if (!batch.Add(proposal) || batch.Items[0] is not { Result: Outcome.Committed, Revision: > 0 }) return null;

        // A busy key must get its row chosen in this term before it drops an id (rule R70).
        return DroppedIds.IsBusy(batch.Entry) || batch.Entry.Bytes > MaxEntryBytes ? null : batch;
    }
}
