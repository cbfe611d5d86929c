namespace OrleansKv.Client.Retrying;

/// <summary>How a transaction is retried, on every transport.</summary>
internal static class TransactionAttempts
{
    extension(PreparedTransaction transaction)
    {
        public Operation AsOperation() => new(
            PreparedTransaction.Name, transaction.IdempotencyKey is null ? Repetition.Read : Repetition.InWindow,
            transaction.Deadline)
        {
            Bytes = transaction.Then.Concat(transaction.Else).Sum(step => step.Change?.Value?.Bytes.Length ?? 0L),
        };

        public TransactionResult EndOf(RetryResult<TransactionResult> ended) =>
            ended is RetryResult<TransactionResult>.Answered(var answer, var lost)
                ? transaction.OrUnknown(answer, lost)
                : transaction.Failed(ended.Unanswered);
    }

    /// <summary>
    /// Decides whether a transaction result is final or calls for a retry, for transports other than HTTP.
    /// </summary>
    public static Attempt<TransactionResult> Classify(TransactionResult result) => result.Outcome switch
    {
        WriteResult.NotApplied(var reason) => new Attempt<TransactionResult>.Busy(reason, null),
        WriteResult.Unknown { IsForgotten: false, Reason: var reason } => new Attempt<TransactionResult>.Lost(reason),
        var outcome => new Attempt<TransactionResult>.Answered(result, outcome is WriteResult.Committed),
    };
}
