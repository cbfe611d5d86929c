namespace OrleansKv.Consensus;

/// <summary>One operation at a proposer: a command, or a read if the command is null.</summary>
/// <param name="deadline">
/// The time after which the operation is no longer proposed, in milliseconds on the proposer's clock.
/// </param>
internal class Proposal(KeyCommand? command, long deadline)
{
    /// <summary>
    /// The value of <see cref="LowestRevision"/> before the last accept, to be restored if all replicas reject that
    /// accept.
    /// </summary>
    private long _before = long.MaxValue;

    public KeyCommand? Command { get; } = command;

    /// <summary>The client's change that the command attempts; null for any other command.</summary>
    public Change? Change => (Command as ChangeAttempt)?.Change;

    /// <summary>
    /// Whether the command is a lock step or a history trim. These have fixed positions in a batch, regardless of when
    /// they arrived (rule R96).
    /// </summary>
    internal bool IsStep => Command is LockStep or HistoryTrim;

    /// <summary>Whether the command is batched like a change: in the order of arrival, up to a limit.</summary>
    internal bool CountsAsChange => Command is not null && !IsStep;

    /// <summary>The transaction lock that last blocked this operation; null if none has.</summary>
    internal KeyLock? WaitsFor { get; set; }

    public long Deadline { get; } = deadline;

    /// <summary>
    /// The lowest revision with which the operation was ever proposed (rule R16); MaxValue: it was never sent in an
    /// accept.
    /// </summary>
    public long LowestRevision { get; private set; } = long.MaxValue;

    public bool WasSent => LowestRevision != long.MaxValue;

    /// <summary>Whether the operation has its result and has left the queue.</summary>
    public bool IsDone { get; private set; }

    internal void Sent(long revision)
    {
        _before = LowestRevision;
        LowestRevision = Math.Min(LowestRevision, revision);
    }

    /// <summary>Undoes the last <see cref="Sent"/>: no replica has stored that accept, and none will.</summary>
    internal void Refused() => LowestRevision = _before;

    internal void Done() => IsDone = true;

    /// <summary>
    /// The result to report when the operation times out: unknown if it was ever sent in an accept, otherwise not
    /// applied.
    /// </summary>
    internal Outcome Abandon(string reason) => WasSent
        ? new Outcome.Unknown(reason)
        : WaitsFor is null ? new Outcome.NotApplied(reason) : Outcome.LockedTooLong;
}
