using OrleansKv.Consensus;
using OrleansKv.Replication.Operations.Context;

namespace OrleansKv.Replication.Operations.Transactions;

/// <summary>
/// A transaction that needs locks. Until it has a result, it returns to the queue after each execution. The result is
/// null if its comparisons will probably fail: it should then read without blocking others.
/// </summary>
internal sealed class GroupMember(TransactionPlan plan, ChangeAttempt stamp, Deadline deadline)
    : TaskCompletionSource<WriteResult?>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public TransactionPlan Plan => plan;

    /// <summary>The id and the times of the transaction, for recognizing retries.</summary>
    public ChangeAttempt Stamp => stamp;

    public Deadline Deadline => deadline;

    /// <summary>
    /// The outcome of the member's commit. A lone caller gets it once the keys are free for its next call.
    /// </summary>
    public WriteResult? Outcome { get; set; }

    /// <summary>When the member's latest execution began, on <see cref="OperationClock.Now"/>.</summary>
    public long LastStart { get; set; }

    /// <summary>Whether this transaction must run by itself, rather than in a group commit.</summary>
    public bool IsAlone { get; set; }
}
