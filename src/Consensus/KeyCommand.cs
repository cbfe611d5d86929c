namespace OrleansKv.Consensus;

/// <summary>
/// What a proposer is asked to do to the entry of its key. Only a <see cref="LockStep"/> and an
/// <see cref="IForwardable"/> can be sent to a peer; every other command stays at the node that created it.
/// </summary>
public abstract record KeyCommand
{
    /// <summary>Wraps a change that needs no fence, history policy or retry log, such as that of a slot.</summary>
    public static implicit operator KeyCommand?(Change? change) => change is null ? null : new ChangeAttempt(change);
}

/// <summary>A command that creates a revision, and so needs a time and a history policy from its node.</summary>
/// <param name="LastSentBy">
/// An upper bound for the time at which the command was sent, by the clocks of a majority; none: not recorded. The
/// entry stores it with the operation id, to judge later retries: see <see cref="RetryChecks"/> (rule R60).
/// </param>
/// <param name="HistoryLoss">Why the key loses its history; none if it keeps the history (rule R135).</param>
public abstract record WriteCommand(UnixTime LastSentBy, HistoryCut HistoryLoss) : KeyCommand
{
    /// <summary>The history policy of the key (rule R131); null: not looked up, or the cluster never had one.</summary>
    internal HistoryRule? Policy { get; init; }
}

/// <summary>
/// Deletes an expired value, but only one with exactly this expiry (rule R25). The tombstone keeps the expiry, by which
/// a watcher distinguishes expiry from deletion (rule R26).
/// </summary>
/// <param name="Overdue">An expiry that the clocks of a majority have passed.</param>
internal sealed record ValueExpiry(OperationId Id, UnixTime Overdue) : WriteCommand(UnixTime.None, HistoryCut.None);

/// <summary>Raises the revision of a tombstone, so that the key's next value gets a higher one (rule R116).</summary>
internal sealed record TombstoneRaise(long Floor) : KeyCommand;

/// <summary>Removes the revisions from a key's history that the policy no longer allows (rule R134).</summary>
/// <param name="Now">The earliest time of the store, in Unix milliseconds.</param>
internal sealed record HistoryTrim(HistoryRule Policy, long Now) : KeyCommand;
