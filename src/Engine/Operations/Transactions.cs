using System.Text;

namespace OrleansKv.Engine;

/// <summary>
/// Validates and runs clients' transactions, which consist of comparisons and two alternative lists of operations.
/// </summary>
internal static class Transactions
{
    /// <param name="bytesOf">Returns the memory that a value takes in the response.</param>
    public static async ValueTask<Result<TransactionOutcome>> TransactAsync(
        this StoreEngine engine, Caller caller, TransactionRequest request, Func<Value, long> bytesOf,
        CancellationToken cancellation)
    {
        var refusal = RefusalOf(engine, caller, request);
        if (refusal is not null)
        {
            // This node's limits must not reject a retry whose first attempt committed under different limits, at
            // another node or before a restart (rule R109).
            caller = caller.WithoutNodeLimits();
            if (request.Idempotency is not { Age.Ticks: > 0 } || RefusalOfKeys(engine, caller, request) is not null)
                return refusal;
        }
        var run = new Run(engine, caller, request, bytesOf) { RefusalIfNew = refusal };
        var ended = await run.CommitAsync(cancellation);
        if ((ended.Refusal ?? (ended.Value is Outcome.Committed { Value: null } ? run.Refusal : null)) is { } late)
            return late;
        return ended.Value switch
        {
            Outcome.Committed { Value: { } receipt } => TransactionReceipt.Read(receipt.Bytes.Span),
            Outcome.Committed => run.Decided!,
            var failure => new TransactionOutcome(failure, false, []),
        };
    }

    /// <summary>
    /// Reads distinct keys atomically. Nothing is written, unless the keys keep changing during the read.
    /// </summary>
    public static async ValueTask<Result<IReadOnlyList<KeyState>>> ReadTogetherAsync(
        this StoreEngine engine, Caller caller, IReadOnlyList<Key> keys, CancellationToken cancellation)
    {
        KeyState[] read = [];
        var plan = new TransactionPlan(keys, new HashSet<int>(), (states, _) =>
        {
            read = [.. states];
            return new(TransactionDecision.None);
        });
        var ended = await engine.TransactAsync(caller, plan, cancellation);
        if (ended.Refusal is { } refusal) return refusal;
        if (ended.Value is Outcome.Committed) return read;
        return ended.Value is Outcome.TooLong(var reason)
            ? new Refusal.Invalid(reason)
            : new Refusal.Unavailable(ResultTable.Describe(ended.Value.ToResult()).Reason);
    }

    /// <summary>Validates a request. Both branches are checked, whichever would run.</summary>
    private static Refusal? RefusalOf(StoreEngine engine, Caller caller, TransactionRequest request)
    {
        var limit = engine.Options.MaxBatchOperations;
        if (Math.Max(request.If.Count, Math.Max(request.Then.Count, request.Else.Count)) > limit)
            return new Refusal.Invalid($"Each list of a transaction may have at most {limit:N0} items: split it.");
        return RefusalOfKeys(engine, caller, request);
    }

    private static Refusal? RefusalOfKeys(StoreEngine engine, Caller caller, TransactionRequest request)
    {
        foreach (var step in request.Operations)
            if (RefusalOfChange(step) is { } refusal)
                return refusal;
        var named = request.Operations.Where(step => step.Queue == QueueStep.None).Select(step => step.Key);
        return request.If.Select(test => test.Key).Concat(named)
            .Select(key => engine.RefusalOf(caller, key, mustExist: true)).FirstOrDefault(found => found is not null)
            ?? QueueSteps.RefusalOfSize(request);

        Refusal? RefusalOfChange(KeyOperation step) =>
            step.Queue != QueueStep.None ? QueueSteps.RefusalOf(engine, caller, step)
            : step.Change is { } change ? engine.RefusalOf(caller, step.Key, change)
            : null;
    }

    private sealed class Run(StoreEngine engine, Caller caller, TransactionRequest request, Func<Value, long> bytesOf)
    {
        private readonly OrderedDictionary<Key, int> _indexes = [];

        /// <summary>The memory that earlier evaluations of the transaction have reserved for the response.</summary>
        private long _reserved;

        /// <summary>Null if the transaction has no push and no acknowledgment.</summary>
        private QueueSteps? _queues;

        /// <summary>The outcome of the latest evaluation of the transaction.</summary>
        public TransactionOutcome? Decided { get; private set; }

        /// <summary>
        /// The refusal if the latest evaluation's response exceeded a size or memory limit; otherwise null.
        /// </summary>
        public Refusal? Refusal { get; private set; }

        /// <summary>The refusal that applies unless an earlier attempt has committed; null if there is none.</summary>
        public Refusal? RefusalIfNew { get; init; }

        public async ValueTask<Result<Outcome>> CommitAsync(CancellationToken cancellation)
        {
            var plan = Plan();
            if (_queues is null) return await engine.TransactAsync(caller, plan, cancellation);
            if (await _queues.PrepareAsync() is { } unprepared) return unprepared;
            for (var tries = 1; ; tries++)
            {
                // The client's own keys have been checked, and the engine has chosen the others.
                var ended = await engine.TransactAsync(caller.WithoutNodeLimits(), plan, cancellation);
                _queues.WakeWorkers();
                if (ended.Value is not Outcome.Committed { Value: null } || _queues.Behind is not { } head)
                    return ended;
                if (tries == SequenceHead.MaxTries * _queues.Sequences) return head.Overtaken;
                if (await head.CatchUpAsync() is { } failure) return failure;
            }
        }

        private TransactionPlan Plan()
        {
            foreach (var test in request.If) _indexes.TryAdd(test.Key, _indexes.Count);
            var written = new HashSet<int>();
            foreach (var step in request.Operations)
                foreach (var key in QueueSteps.KeysOf(step))
                {
                    _indexes.TryAdd(key, _indexes.Count, out var index);
                    if (step.Change is not null) written.Add(index);
                    if (step.Queue != QueueStep.None) _queues ??= new(engine, caller, request, _indexes);
                }
            var plan = new TransactionPlan([.. _indexes.Keys], written, (found, now) => new(Decide(found, now)));
            if (_queues is not null) plan = plan with { MoreKeys = _queues.FurtherKeys };
            else if (request.If.Count > 0 && request.Else.All(step => step.Change is null))
                plan = plan with { IsOutdated = IsOutdated };
            return request.Idempotency is not { } given ? plan : plan with
            {
                Identity = given.IdentifyTransaction(Hash()),
                IsRuledOut = isUntouched =>
                    HasNotRun(request.Then, isUntouched) && HasNotRun(request.Else, isUntouched),
                JoinReceipts = TransactionReceipt.Join,
            };
        }

        /// <summary>
        /// Whether no earlier attempt can have run this branch. A key is untouched if it is proven that no attempt
        /// wrote it. One untouched key that the branch always writes is enough, however busy the other keys are.
        /// </summary>
        private bool HasNotRun(IReadOnlyList<KeyOperation> list, Func<int, bool> isUntouched)
        {
            var changes = list.Where(step => step.Change is not null).ToList();
            return changes.TrueForAll(IsUntouched)
                || changes.Exists(step => !MayFindNothing(step) && IsUntouched(step));

            bool IsUntouched(KeyOperation step) => isUntouched(_indexes[QueueSteps.KeysOf(step)[0]]);
        }

        private bool IsOutdated(Func<int, RevisionHint> revisionOf) => request.If.Any(test =>
            test.Condition is { Kind: ConditionKind.Revision, Revision: > 0 and var compared }
            && revisionOf(_indexes[test.Key]).IsAbove(compared));

        private TransactionDecision Decide(IReadOnlyList<KeyState> found, UnixTime now)
        {
            Refusal = RefusalIfNew;
            _queues?.Begin(found);
            if (Refusal is not null) return TransactionDecision.None;
            var keys = new KeyStates(found, now);
            var succeeded = true;
            foreach (var (key, condition) in request.If)
            {
                var state = keys[_indexes[key]];
                if (condition.CannotCompare(state.Value))
                {
                    (Decided, Refusal) = (new(NoInteger(key), false, []), null);
                    return WithAnswer(TransactionDecision.None, Decided);
                }
                if (!(succeeded = condition.HoldsFor(state.Value, state.Revision))) break;
            }
            var results = new List<OperationResult>();
            foreach (var step in succeeded ? request.Then : request.Else)
            {
                var result = step.Queue == QueueStep.None
                    ? Carry(keys, _indexes[step.Key], step.Change)
                    : new(null, Written: _queues!.Apply(keys, step));
                if (_queues?.Behind is not null) return TransactionDecision.None;
                if (result.Written is { } failure and not Outcome.Committed && !IsNothingToDelete(step, failure))
                {
                    (Decided, Refusal) = (new(failure, succeeded, []) { RefusedAt = results.Count }, null);
                    return WithAnswer(TransactionDecision.None, Decided);
                }
                results.Add(result);
            }
            (Decided, Refusal) = (new(new Outcome.Committed(0, false), succeeded, results), NoRoom(results));
            return Refusal is not null ? TransactionDecision.None
                : request.Idempotency is null ? new(keys.Updates)
                : WithAnswer(WithReceipts(keys.Updates, Decided), Decided);
        }

        /// <summary>Adds the whole outcome to the decision, if the request has a receipt key (rule R180).</summary>
        private TransactionDecision WithAnswer(TransactionDecision decision, TransactionOutcome outcome) =>
            request.Idempotency is { KeepsReceipt: true }
                ? decision with { Answer = TransactionReceipt.WriteWhole(outcome) }
                : decision;

        /// <summary>
        /// Builds the decision with its receipts: the stored results that a retry will get. A returned value is stored
        /// only with its own key, so that it is erased with that key.
        /// </summary>
        private TransactionDecision WithReceipts(List<KeyUpdate> updates, TransactionOutcome outcome)
        {
            var returning = (outcome.Succeeded ? request.Then : request.Else).Index()
                .Where(step => outcome.Results[step.Index].Written is Outcome.Committed { Value: not null })
                .ToLookup(step => _indexes[step.Item.Key], step => step.Index);
            for (var i = 0; i < updates.Count; i++)
                if (returning[updates[i].Index] is var own && own.Any()
                    && TransactionReceipt.Write(outcome, own.Contains) is { Length: <= Limits.ValueBytes } receipt)
                    updates[i] = updates[i] with { Receipt = new(receipt, Value.Binary) };
            return new(updates, TransactionReceipt.Write(outcome, _ => false));
        }

        private OperationResult Carry(KeyStates keys, int index, Change? change)
        {
            if (change is null) return new(null, Read: keys[index].Found ?? (ReadResult)new ReadResult.Absent());
            if (change.Operation.NeedsKey && keys[index].Value is null)
                return new(null, Written: new Outcome.ConditionFailed(null));
            if (change.Operation.Grows) change = change.LimitedTo(engine.MaxValueBytes(caller));
            return new(null, Written: keys.Apply(index, change));
        }

        /// <summary>
        /// The error for comparing a value that is not an integer with a bound. Running the else branch instead would
        /// treat a balance of 30.5, or of "thirty", as too low.
        /// </summary>
        private static Outcome.WrongType NoInteger(Key key) => new(
            $"The key '{key}' is compared with a bound, but its value is not a 64-bit integer. Nothing was changed.");

        private static bool IsNothingToDelete(KeyOperation step, Outcome failure) =>
            MayFindNothing(step) && failure is Outcome.ConditionFailed;

        private static bool MayFindNothing(KeyOperation step) =>
            step is { Queue: QueueStep.None, Change: { IsDelete: true, Condition.Kind: ConditionKind.Always } };

        /// <summary>
        /// Reserves memory for the response, or returns why it does not fit. This happens before the commit, because a
        /// value that a change returns may exist nowhere else afterward.
        /// </summary>
        private Refusal? NoRoom(List<OperationResult> results)
        {
            var values = results
                .Select(result =>
                    (result.Read as ReadResult.Found)?.Value ?? (result.Written as Outcome.Committed)?.Value)
                .OfType<Value>().ToList();
            var limit = Math.Max(engine.Options.MaxBatchAnswerBytes, Limits.ValueBytes);
            if (values.Sum(value => (long)value.Bytes.Length) > limit)
                return new Refusal.Invalid($"A transaction may return at most {limit:N0} bytes; nothing was changed.");
            var more = values.Sum(bytesOf) - _reserved;
            if (more > 0 && !caller.TryTake(more)) return new Refusal.Overloaded();
            _reserved += Math.Max(0, more);
            return null;
        }

        private uint Hash() => Crc32C.Of(Encoding.UTF8.GetBytes(string.Join('\0', [
            .. request.If.Select(test => $"{test.Key}\0{new Change(default, null, test.Condition).HashOfRequest()}"),
            "then", .. request.Then.Select(Describe), "else", .. request.Else.Select(Describe)])));

        private static string Describe(KeyOperation step) =>
            $"{step.Key}\0{step.Change?.HashOfRequest()}{(step.Queue == QueueStep.None ? null : step.Queue)}";
    }
}

/// <summary>
/// A client's transaction. If all comparisons hold, the operations of <c>Then</c> run, and otherwise those of
/// <c>Else</c>: in order, and all or nothing.
/// </summary>
/// <remarks>
/// A delete whose condition is <see cref="Condition.Always"/> may find no value: its result says so, and the other
/// operations still run. If any other change fails, nothing is written.
/// </remarks>
internal sealed record TransactionRequest(
    IReadOnlyList<KeyCondition> If, IReadOnlyList<KeyOperation> Then, IReadOnlyList<KeyOperation> Else)
{
    public Idempotency? Idempotency { get; init; }

    /// <summary>The operations of both branches.</summary>
    public IEnumerable<KeyOperation> Operations => Then.Concat(Else);
}

internal readonly record struct KeyCondition(Key Key, Condition Condition);

/// <summary>The result of a client's transaction.</summary>
/// <param name="Result">Committed if a branch ran; otherwise the failure, as for a single change.</param>
/// <param name="Succeeded">Whether the comparisons held. Valid if a branch ran or was refused.</param>
/// <param name="Results">A result for each operation of the branch that ran.</param>
internal sealed record TransactionOutcome(Outcome Result, bool Succeeded, IReadOnlyList<OperationResult> Results)
{
    /// <summary>The index of the operation that made the transaction fail; null if no single operation did.</summary>
    public int? RefusedAt { get; init; }

    /// <summary>
    /// Whether this is the stored result of an earlier request with the same idempotency key. If so, the results of its
    /// gets may be empty.
    /// </summary>
    public bool IsRetry { get; init; }
}
