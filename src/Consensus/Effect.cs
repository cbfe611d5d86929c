namespace OrleansKv.Consensus;

/// <summary>An action that a proposer, which does no I/O itself, asks its caller to carry out.</summary>
internal abstract record Effect
{
    private Effect()
    {
    }

    /// <summary>
    /// Sends a request to every voter. Pass each reply and the round to <see cref="Proposer.Receive"/>.
    /// </summary>
    /// <param name="Quorum">Only answers of its configuration epoch may be counted (rule R45).</param>
    public sealed record Broadcast(long Round, Request.OfKey Request, Quorum Quorum) : Effect;

    /// <summary>Completes an operation.</summary>
    /// <param name="Entry">The entry that the operation saw; null unless it is known to be chosen.</param>
    public sealed record Complete(Proposal Proposal, Outcome Result, Entry? Entry) : Effect;

    /// <summary>Answers a read that asked the proposer for its latest chosen entry (rule R123).</summary>
    public sealed record Offer(ChosenQuery Query, ChosenEntry? Chosen) : Effect;

    /// <summary>Asks a lock holder's node to abort it, because an older transaction waits (wound-wait).</summary>
    public sealed record Wound(SlotExecution Execution) : Effect;

    /// <summary>
    /// Reads the commit record of the transaction whose lock blocks this key, and releases the lock if the transaction
    /// is decided.
    /// </summary>
    /// <param name="MustEnd">Whether the wait has timed out, so that an undecided transaction is aborted.</param>
    public sealed record Inquire(SlotExecution Execution, bool MustEnd) : Effect;
}
