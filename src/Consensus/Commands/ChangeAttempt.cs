namespace OrleansKv.Consensus;

/// <summary>One attempt at a client's change or transaction, with what the proposing node knows about it.</summary>
internal sealed record ChangeAttempt(Change Change) : WriteCommand(UnixTime.None, HistoryCut.None)
{
    /// <summary>
    /// Limits the ballots under which this attempt may be applied; null: no limit. It comes from the
    /// <see cref="Dispatch"/> that carried the change.
    /// </summary>
    public Fence? Fence { get; init; }

    /// <summary>
    /// Whether a node other than the key's owner proposes the change, to save a hop. If the key is contended, that
    /// node forwards the change instead (rule R110).
    /// </summary>
    internal bool BypassesOwner { get; init; }

    /// <summary>The time against which the current value's expiry is checked (rule R19). None: not checked.</summary>
    internal UnixTime ProposedAt { get; init; }

    /// <summary>The version of the retry log in which the change was looked up (rule R105); null if none.</summary>
    internal LogVersion? Log { get; init; }

    /// <summary>The revision up to which no attempt of this retry was applied (rule R108); 0: not known.</summary>
    internal long AbsentUpTo { get; init; }
}
