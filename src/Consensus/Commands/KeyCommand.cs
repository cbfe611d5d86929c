namespace OrleansKv.Consensus;

/// <summary>
/// An operation that a proposer performs on its key's entry. Only a <see cref="LockStep"/> or an
/// <see cref="IForwardable"/> can be sent to a peer; every other command stays at the node that created it.
/// </summary>
internal abstract record KeyCommand
{
    /// <summary>
    /// Wraps a change that needs no fence, history policy or retry log, such as the write of a transaction's commit
    /// record.
    /// </summary>
    public static implicit operator KeyCommand?(Change? change) => change is null ? null : new ChangeAttempt(change);
}

/// <summary>
/// A command that creates a revision, so the proposing node must supply a timestamp and the history policy.
/// </summary>
/// <param name="LastSentBy">
/// An upper bound for the time at which the command was sent, by the clocks of a majority; none: not recorded. The
/// entry stores it with the operation id, to judge later retries: see <see cref="RetryChecks"/> (rule R60).
/// </param>
/// <param name="HistoryLoss">Why the key loses its history; none if it keeps the history (rule R135).</param>
internal abstract record WriteCommand(UnixTime LastSentBy, HistoryCut HistoryLoss) : KeyCommand
{
    /// <summary>The history policy of the key (rule R131); null: not looked up, or the cluster never had one.</summary>
    internal HistoryRule? Policy { get; init; }
}

/// <summary>
/// Deletes an expired value, but only if it still has exactly this expiry (rule R25). The tombstone keeps the expiry,
/// so that a watcher can distinguish expiry from deletion (rule R26).
/// </summary>
/// <param name="Overdue">The value's expiry, which has passed according to the clocks of a majority.</param>
internal sealed record ValueExpiry(OperationId Id, UnixTime Overdue) : WriteCommand(UnixTime.None, HistoryCut.None);

/// <summary>Raises the revision of a tombstone, so that the key's next value gets a higher one (rule R116).</summary>
internal sealed record TombstoneRaise(long Floor) : KeyCommand;

/// <summary>Removes the revisions from a key's history that the policy no longer allows (rule R134).</summary>
/// <param name="Now">A lower bound for the current time, in Unix milliseconds.</param>
internal sealed record HistoryTrim(HistoryRule Policy, long Now) : KeyCommand;
