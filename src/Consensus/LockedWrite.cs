namespace OrleansKv.Consensus;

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

    /// <summary>The policy of the key, since any node may release it (rule R137); null: it has no history.</summary>
    internal HistoryRule? Policy { get; init; }

    /// <summary>With a policy: what each change of <see cref="Before"/> wrote.</summary>
    internal IReadOnlyList<WrittenValue> ValuesBefore { get; init; } = [];

    /// <summary>With a policy: the key drops its history (rule R135).</summary>
    internal bool IsTaken { get; init; }

    internal WrittenValue Written => new(Value, ExpiresAt, IsTaken ? HistoryCut.Taken : HistoryCut.None);
}

/// <summary>What one change leaves in its entry.</summary>
/// <param name="Drops">If not none, the key drops its history, for this reason.</param>
internal readonly record struct WrittenValue(Value? Value, long ExpiresAt, HistoryCut Drops);
