namespace OrleansKv.Consensus;

/// <summary>
/// A command that any node may send to the owner of a key, and may repeat: taking or releasing a transaction lock, or
/// purging the history.
/// </summary>
internal abstract record LockStep : KeyCommand
{
    private LockStep()
    {
    }

    /// <summary>
    /// Locks the key for a transaction (rule R89). The request has succeeded if the resulting chosen entry has this
    /// lock. If the result is a failed condition, send the request again: the key may have a new owner.
    /// </summary>
    public sealed record Take(KeyLock Lock) : LockStep
    {
        /// <summary>The time against which the proposing node checks expiry: an expired value is not locked.</summary>
        public UnixTime ProposedAt { get; init; }
    }

    /// <summary>
    /// Removes a lock, and applies the committed write (rule R93). The transaction's execution must have committed or
    /// aborted, or the node that runs it must know that it will never commit.
    /// </summary>
    /// <param name="Write">The write that the transaction committed for this key; null if there is none.</param>
    public sealed record Release(SlotExecution Execution, LockedWrite? Write) : LockStep
    {
        /// <summary>
        /// Whether replicas may delay the release briefly to share a disk sync, because no other transaction is likely
        /// to ask for the key soon (rule R128).
        /// </summary>
        public bool CanWait { get; init; }
    }

    /// <summary>Removes all earlier revisions from the history of the key (rule R135).</summary>
    public sealed record Purge : LockStep;
}
