namespace OrleansKv.Consensus;

/// <summary>What a transaction writes to one key.</summary>
/// <param name="Value">Null: the key is deleted.</param>
/// <param name="Change">The id and result that the entry will keep, with the key's new revision (rule R102).</param>
internal sealed record LockedWrite(Value? Value, long ExpiresAt, AppliedChange Change)
{
    /// <summary>The value for <see cref="Entry.LogRevision"/>; 0 if the transaction is not a retry.</summary>
    public long LogRevision { get; init; }

    /// <summary>The changes that earlier transactions of the same group commit made to this key (rule R113).</summary>
    public AppliedChanges Before { get; init; } = [];

    /// <summary>The revision at which the key was locked.</summary>
    public long Base => Change.Revision - Before.Count - 1;

    /// <summary>
    /// The history policy of the key, so that any node can apply the write (rule R137); null: it has no history.
    /// </summary>
    internal HistoryRule? Policy { get; init; }

    /// <summary>
    /// The value that each change of <see cref="Before"/> wrote, for the history. Empty without a policy.
    /// </summary>
    internal IReadOnlyList<WrittenValue> ValuesBefore { get; init; } = [];

    /// <summary>
    /// Whether the write drops the history. Only stored writes of 1.0 and earlier do, for a getdel or a take.
    /// </summary>
    internal bool IsTaken { get; init; }

    internal WrittenValue Written => new(Value, ExpiresAt, IsTaken ? HistoryCut.Taken : HistoryCut.None);
}

/// <summary>The value and expiry that one change of a group commit wrote to its key.</summary>
/// <param name="Drops">If not none, the key drops its history, for this reason.</param>
internal readonly record struct WrittenValue(Value? Value, long ExpiresAt, HistoryCut Drops);
