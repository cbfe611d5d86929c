namespace OrleansKv.Consensus;

/// <summary>
/// A step at the proposer of a key that is no change of a client: a transaction locks or releases the key, or its
/// history is trimmed. Every step may be retried.
/// </summary>
public abstract record LockStep
{
    private LockStep()
    {
    }

    /// <summary>
    /// Rule R89. The key is locked if the chosen entry of the result has this lock. A failed condition means: ask
    /// again, because the key may have another owner by now.
    /// </summary>
    public sealed record Take(KeyLock Lock) : LockStep
    {
        /// <summary>A value that is overdue by this time is not locked. The node that proposes it sets this.</summary>
        public UnixTime ProposedAt { get; init; }
    }

    /// <summary>Rule R93. Only for an execution that is decided, or that its own node will never commit.</summary>
    /// <param name="Write">What the execution has committed for this key; null: nothing.</param>
    public sealed record Release(SlotExecution Execution, LockedWrite? Write) : LockStep
    {
        /// <summary>No other transaction is likely to ask for the key soon (rule R128).</summary>
        public bool CanWait { get; init; }
    }

    /// <summary>Removes revisions from the history of the key (rules R134 and R135).</summary>
    /// <param name="Purges">All but the current one; otherwise those that the policy no longer allows.</param>
    /// <param name="Now">The earliest time of the store, in Unix milliseconds.</param>
    public sealed record Trim(bool Purges, long Now = 0) : LockStep
    {
        /// <summary>Null in a purge, which is the only trim that is forwarded.</summary>
        internal HistoryRule? Policy { get; init; }
    }
}
