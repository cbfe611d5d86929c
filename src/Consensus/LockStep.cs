namespace OrleansKv.Consensus;

/// <summary>What a transaction asks of the proposer of one of its keys. Either step may be repeated.</summary>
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
    public sealed record Release(SlotExecution Execution, LockedWrite? Write) : LockStep;
}

/// <summary>What a transaction writes to one key.</summary>
/// <param name="Value">Null: the key is deleted.</param>
/// <param name="Change">As the entry keeps it, with the revision that the key gets (rule R102).</param>
public sealed record LockedWrite(Value? Value, long ExpiresAt, AppliedChange Change)
{
    /// <summary>The value for <see cref="Entry.LogRevision"/>; 0: the transaction was no retry.</summary>
    public long LogRevision { get; init; }

    /// <summary>The changes of earlier members of its group, at the revisions before its own (rule R113).</summary>
    public AppliedChanges Before { get; init; } = [];

    /// <summary>The revision at which the key was locked.</summary>
    public long Base => Change.Revision - Before.Count - 1;
}
