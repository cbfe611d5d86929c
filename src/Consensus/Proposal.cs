namespace OrleansKv.Consensus;

/// <summary>One operation at a proposer: a change, a step of a transaction, or a read if it has neither.</summary>
/// <param name="deadline">
/// Milliseconds on the clock of the proposer; the operation is not proposed after it.
/// </param>
public class Proposal(Change? change, long deadline)
{
    /// <summary>
    /// The value of <see cref="LowestRevision"/> before the last accept, in case all replicas refuse that.
    /// </summary>
    private long _before = long.MaxValue;

    public Change? Change { get; } = change;

    public LockStep? Step { get; init; }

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
    internal WriteResult Abandon(string reason) => WasSent
        ? new WriteResult.Unknown(reason)
        : new WriteResult.NotApplied(WaitsFor is null ? reason : OutcomeTable.LockedTooLong);
}
