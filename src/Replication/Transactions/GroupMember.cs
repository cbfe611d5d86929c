using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Transactions;

/// <summary>
/// A transaction that is queued to run under locks, possibly in a group commit. It returns to the queue after each
/// execution until it has a result. The result is null if its comparisons will probably fail: it should then read
/// without blocking others.
/// </summary>
internal sealed class GroupMember(TransactionPlan plan, ChangeAttempt stamp, Deadline deadline)
    : TaskCompletionSource<Outcome?>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public TransactionPlan Plan => plan;

    /// <summary>The transaction's operation id and timestamps, for recognizing retries.</summary>
    public ChangeAttempt Stamp => stamp;

    public Deadline Deadline => deadline;

    /// <summary>
    /// The outcome of the transaction's commit, held here until it is returned. If the transaction was the only one to
    /// commit, that happens once the queue has freed its keys, so that the caller's next transaction need not wait.
    /// </summary>
    public Outcome? Outcome { get; set; }

    /// <summary>When the member's latest execution began, on <see cref="OperationClock.Now"/>.</summary>
    public long LastStart { get; set; }

    /// <summary>Whether this transaction must run by itself, rather than in a group commit.</summary>
    public bool IsAlone { get; set; }
}
