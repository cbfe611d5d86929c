namespace OrleansKv.Consensus;

/// <summary>An action that a proposer, which does no I/O itself, asks its caller to carry out.</summary>
public abstract record Effect
{
    private Effect()
    {
    }

    /// <summary>
    /// Sends a request to every voter; <see cref="Proposer.Receive"/> gets the replies with the round.
    /// </summary>
    /// <param name="Quorum">Only answers of its configuration epoch may be counted (rule R45).</param>
    public sealed record Broadcast(long Round, Request.OfKey Request, Quorum Quorum) : Effect;

    /// <summary>Completes an operation.</summary>
    /// <param name="Entry">The chosen entry that the operation saw; null when none is proven chosen.</param>
    public sealed record Complete(Proposal Proposal, WriteResult Result, Entry? Entry) : Effect;

    /// <summary>Answers a read that has asked for the entry chosen last (rule R123).</summary>
    public sealed record Offer(ChosenQuery Query, ChosenEntry? Chosen) : Effect;

    /// <summary>An older transaction waits for the lock of this execution: asks its node to abort it.</summary>
    public sealed record Wound(SlotExecution Execution) : Effect;

    /// <summary>
    /// Reads the commit record of the transaction whose lock blocks this key, and releases the lock if the transaction
    /// is decided.
    /// </summary>
    /// <param name="MustEnd">
    /// Whether the operations have waited long enough: an execution that is still open is then aborted.
    /// </param>
    public sealed record Inquire(SlotExecution Execution, bool MustEnd) : Effect;
}
