namespace OrleansKv.Consensus;

/// <summary>
/// An operation on a key other than a client's change: taking or releasing a transaction lock, or trimming the history.
/// Every step may be retried.
/// </summary>
public abstract record LockStep
{
    private LockStep()
    {
    }

    /// <summary>
    /// Locks the key for a transaction (rule R89). It has succeeded if the resulting chosen entry has this lock. After
    /// a failed condition, send it again, because the key may have another owner by now.
    /// </summary>
    public sealed record Take(KeyLock Lock) : LockStep
    {
        /// <summary>The time against which the proposing node checks expiry: an expired value is not locked.</summary>
        public UnixTime ProposedAt { get; init; }
    }

    /// <summary>
    /// Removes a lock, and applies the committed write (rule R93). The execution must be decided, or its own node must
    /// know that it will never commit.
    /// </summary>
    /// <param name="Write">What the execution has committed for this key; null: nothing.</param>
    public sealed record Release(SlotExecution Execution, LockedWrite? Write) : LockStep
    {
        /// <summary>
        /// Whether replicas may delay the release briefly to share a disk sync, because no other transaction is likely
        /// to ask for the key soon (rule R128).
        /// </summary>
        public bool CanWait { get; init; }
    }

    /// <summary>Removes revisions from the history of the key (rules R134 and R135).</summary>
    /// <param name="Purges">
    /// Whether to remove all earlier revisions, and not only those that the policy no longer allows.
    /// </param>
    /// <param name="Now">A lower bound for the store's current time, in Unix milliseconds.</param>
    public sealed record Trim(bool Purges, long Now = 0) : LockStep
    {
        /// <summary>The policy to trim by; null in a purge, which is the only trim that is forwarded.</summary>
        internal HistoryRule? Policy { get; init; }
    }
}
