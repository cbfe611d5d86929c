namespace OrleansKv.Client;

/// <summary>A transaction whose arguments are valid, in the form from which every transport sends it.</summary>
internal sealed class PreparedTransaction
{
    public const string Name = "transact";

    private const string NotKept =
        "An earlier attempt has committed the transaction, and only the results of its changes were kept. Read the key "
        + "again for its current value.";

    private readonly Transaction _given;

    /// <exception cref="ArgumentException">The transaction is invalid; the message says why.</exception>
    public PreparedTransaction(Transaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        _given = transaction.Copy();
        try
        {
            new WriteOptions { IdempotencyKey = _given.IdempotencyKey, Deadline = Deadline }.Checked();
        }
        catch (ArgumentException e)
        {
            throw new ArgumentException(OptionChecks.Plain(e), nameof(transaction), e);
        }
        If = Each(_given.Comparisons, nameof(Transaction.If), Comparison);
        Then = Each(_given.IfSo, nameof(Transaction.Then), Operation);
        Else = Each(_given.Otherwise, nameof(Transaction.Else), Operation);
        if (Keys.Distinct().Count() is > Limits.LargeTransactionKeys and var count)
            throw new ArgumentException(
                $"A transaction has at most {Limits.LargeTransactionKeys} keys; this one has {count}.",
                nameof(transaction));
        if (Then.Concat(Else).Any(operation => operation.Change is not null))
            IdempotencyKey = new PreparedOperation(default, null, _given.IdempotencyKey).ChooseIdempotencyKey();

        static T[] Each<TGiven, T>(List<TGiven> list, string name, Func<TGiven, T> prepare) =>
        [
            .. list.Select((item, i) =>
            {
                try
                {
                    return i < OptionChecks.BatchOperations
                        ? prepare(item)
                        : throw new ArgumentException($"A list has at most {OptionChecks.BatchOperations} items.");
                }
                catch (ArgumentException e)
                {
                    throw new ArgumentException($"{name}, item {i}: {OptionChecks.Plain(e)}", nameof(transaction), e);
                }
            }),
        ];
    }

    public (Key Key, Condition Condition)[] If { get; }

    /// <summary>
    /// The operations of one branch (Then or Else), with copies of their values. A delete has only the condition that
    /// its caller gave, so by default its key need not exist.
    /// </summary>
    public PreparedOperation[] Then { get; }

    /// <inheritdoc cref="Then"/>
    public PreparedOperation[] Else { get; }

    public IEnumerable<Key> Keys => If.Select(test => test.Key).Concat(Then.Concat(Else).Select(step => step.Key));

    /// <summary>The idempotency key that all attempts share; null if the transaction only reads.</summary>
    public string? IdempotencyKey { get; }

    /// <summary>Whether the caller chose the idempotency key, and so may repeat it in a later call.</summary>
    public bool KeepsReceipt => _given.IdempotencyKey is not null;

    public bool IsReadOnly => IdempotencyKey is null;

    public TimeSpan? Deadline => _given.Deadline;

    /// <summary>
    /// Whether the outcome is still unknown after a retry was answered. A retry that writes nothing records no
    /// operation id, so the earlier, unanswered attempt may still commit. Only a failed revision comparison rules that
    /// out, because it can never hold again, and only for Then: the earlier attempt would still run Else.
    /// </summary>
    /// <param name="hasWritten">Whether the answer to the retry has a committed change.</param>
    /// <param name="elseMayWrite">
    /// Whether Else has a change. A delete that found no key this time may find one when the earlier attempt arrives.
    /// </param>
    public static bool LeavesOpen(bool hasWritten, bool succeeded, bool comparesOnlyRevisions, bool elseMayWrite) =>
        !hasWritten && (succeeded || !comparesOnlyRevisions || elseMayWrite);

    /// <summary>
    /// Wraps the result of one operation. With no arguments, it reports a get whose result was not kept, because an
    /// earlier attempt committed the transaction.
    /// </summary>
    public static BatchResult ResultOf(ReadResult? read = null, WriteResult? written = null) => written is null
        ? new BatchResult.Read(read ?? new ReadResult.Unavailable(NotKept))
        : new BatchResult.Written(written);

    /// <summary>Builds the result of a transaction that failed, or whose outcome is unknown.</summary>
    /// <param name="refusedAt">The index of the operation that failed, if one did.</param>
    /// <param name="isThen">Whether that operation is in the Then branch.</param>
    /// <exception cref="RequestRefusedException">The transaction is over a limit.</exception>
    public TransactionResult Failed(WriteResult outcome, int? refusedAt = null, bool isThen = false) =>
        refusedAt is null && outcome is WriteResult.TooLong(var reason)
            ? throw new RequestRefusedException(413, "transaction-too-long", reason)
            : new(outcome, false, [])
            {
                Refused = refusedAt is { } at ? (isThen ? _given.IfSo : _given.Otherwise).ElementAtOrDefault(at) : null,
            };

    /// <summary>Completes the result for the caller, who can then look up a key's result by name.</summary>
    public TransactionResult ForCaller(TransactionResult result, IKeyValueClient client) => result.Of(_given, client);

    /// <summary>Returns the answer, or an unknown outcome if an earlier attempt may still commit.</summary>
    /// <param name="lost">How the answer to an earlier attempt was lost; null: none was.</param>
    public TransactionResult OrUnknown(TransactionResult answer, string? lost) =>
        lost is not null && IsLeftOpenBy(answer)
            ? Failed(new WriteResult.Unknown($"{lost}; the retry changed nothing"))
            : answer;

    /// <summary>Whether another attempt could still commit after this answer; see <see cref="LeavesOpen"/>.</summary>
    public bool IsLeftOpenBy(TransactionResult answer) => LeavesOpen(
        answer.Results.Any(result => result is BatchResult.Written(WriteResult.Committed)), answer.Succeeded,
        If.All(test => test.Condition.Kind == ConditionKind.Revision), Else.Any(step => step.Change is not null));

    private static (Key, Condition) Comparison((string Key, Condition Condition) given) =>
        given.Condition is { Kind: ConditionKind.Always } or { Kind: ConditionKind.Revision, Revision: < 1 }
            ? throw new ArgumentException("Compare with a revision above 0, a value, or Condition.Absent or Exists.")
            : (Key.Existing(given.Key), new WriteOptions { Condition = given.Condition }.Checked().Condition);

    private PreparedOperation Operation(BatchOperation operation)
    {
        ArgumentNullException.ThrowIfNull(operation);
        var prepared = operation.PrepareForTransaction().Within(Deadline);
        if (prepared.IdempotencyKey is not null)
            throw new ArgumentException("An operation has no idempotency key of its own: give the transaction one.");
        return prepared.Change is not { } change ? prepared : prepared with
        {
            Change = change with
            {
                Condition = change.IsDelete ? prepared.Given : change.Condition,
                Value = change.Value is { } value ? new(value.Bytes.ToArray(), value.ContentType) : null,
            },
        };
    }
}
