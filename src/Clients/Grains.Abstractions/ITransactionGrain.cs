using Orleans.Concurrency;

namespace OrleansKv.Grains;

/// <summary>
/// The store grain's interface for transactions. Unlike <see cref="IStoreGrain"/>, it is only for this library's own
/// client.
/// </summary>
[Alias("OrleansKv.Transactions")]
internal interface ITransactionGrain : IGrainWithIntegerKey
{
    /// <summary>Runs a transaction.</summary>
    /// <exception cref="ArgumentException">The transaction is invalid; nothing was changed.</exception>
    [AlwaysInterleave]
    [Alias("Transact")]
    Task<TransactionReply> TransactAsync(TransactionCall call, CancellationToken cancellationToken = default);
}

/// <summary>A transaction in the form sent between processes.</summary>
/// <param name="If">The comparisons. Only the key and the condition of each step are used.</param>
/// <param name="Age">For a retry after a lost answer, the time since the first attempt was sent.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.Transaction")]
internal sealed record TransactionCall(
    [property: Id(0)] TransactionStep[] If, [property: Id(1)] TransactionStep[] Then,
    [property: Id(2)] TransactionStep[] Else, [property: Id(3)] string? IdempotencyKey,
    [property: Id(4)] TimeSpan Age = default)
{
    /// <inheritdoc cref="KeyChange.KeepsReceipt"/>
    [Id(5)] public bool KeepsReceipt { get; init; }
}

/// <summary>One comparison or operation of a transaction.</summary>
/// <param name="Change">Null for a get. Its id is not used.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.TransactionStep")]
internal sealed record TransactionStep([property: Id(0)] string Key, [property: Id(1)] KeyChange? Change)
{
    [Id(2)] public QueueStep Queue { get; init; }

    public static TransactionStep From(Key key, Change? change, QueueStep queue = QueueStep.None) =>
        new(key.Text, change is null ? null : KeyChange.From(change with { Id = new(0, 1) })) { Queue = queue };
}

/// <summary>How a transaction ended, in the form sent between processes.</summary>
/// <param name="Succeeded">Whether the comparisons held.</param>
/// <param name="RefusedAt">The index of the operation that made the transaction fail.</param>
[GenerateSerializer, Immutable, Alias("OrleansKv.TransactionReply")]
internal sealed record TransactionReply(
    [property: Id(0)] KeyWrite Outcome, [property: Id(1)] bool Succeeded, [property: Id(2)] StepResult[] Results,
    [property: Id(3)] int? RefusedAt) : IBudgetedAnswer
{
    [Id(4)] internal AnswerEnd? End { get; set; }

    long IBudgetedAnswer.ValueBytes => Results.Sum(step => (step.Read?.Value ?? step.Written?.Value)?.Length ?? 0L);

    void IBudgetedAnswer.Attach(AnswerEnd end) => End = end;
}

/// <summary>
/// The result of one operation of a transaction: a read or a write. Both are null for a get in the reply to a retry.
/// </summary>
[GenerateSerializer, Immutable, Alias("OrleansKv.StepResult")]
internal sealed record StepResult([property: Id(0)] KeyRead? Read, [property: Id(1)] KeyWrite? Written);
