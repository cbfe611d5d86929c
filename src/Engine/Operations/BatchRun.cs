namespace OrleansKv.Engine;

/// <summary>
/// Runs the operations of one batch, in the order of <see cref="BatchSchedule"/>. Each operation gets the same result
/// as if it were sent alone, unless the response has no room left for its value.
/// </summary>
/// <param name="bytesOf">Returns the memory that a value takes in the response.</param>
internal sealed class BatchRun(StoreEngine engine, Caller caller, Func<Value, long> bytesOf)
{
    private readonly int _maxAnswerBytes = engine.Options.MaxBatchAnswerBytes;
    private long _answerBytes;

    /// <summary>The time after which the run starts no more operations.</summary>
    public TimeSpan Within { get; init; } = EngineLimits.BatchTime;

    private bool IsFull => Interlocked.Read(ref _answerBytes) >= _maxAnswerBytes;

    /// <summary>Runs the operations, and returns a result for each.</summary>
    /// <remarks>
    /// Only a large batch of plain writes gets extra concurrency. Other operations may return values, and the
    /// concurrency is what bounds their memory. Writes that keep a receipt are transactions, and so many at a time
    /// would overload the node's commit slots.
    /// </remarks>
    public async Task<OperationResult[]> RunAsync(IReadOnlyList<KeyOperation> operations,
        CancellationToken cancellation)
    {
        var isLarge = operations.Count > BatchSchedule.Concurrent;
        var isBulk = isLarge
            && operations.All(operation => operation.Change is { Kind: ChangeKind.Write, KeepsReceipt: false });
        if (operations.Where(IsRetry).ToList() is { Count: > 1 } retries)
            await engine.Store.NoteRetriesAsync(
                retries.Select(retry => Prepared(retry.Change!)), caller.Arrival, cancellation);
        return await (isBulk
            ? engine.Admission.InBulkAsync(InBulkAsync)
            : ScheduleAsync(operations, Within, BatchSchedule.Concurrent));

        async Task<OperationResult[]> InBulkAsync(int concurrent)
        {
            var start = engine.Time.GetTimestamp();
            var written = await BulkWrites.RunAsync(
                engine, caller, [.. operations.Select(ForBulk)], concurrent, Within, cancellation);

            // If a stalled owner has used up the time for nothing, the next owner can still serve the batch.
            var time = written.Any(one => one is not null) ? Within - engine.Time.GetElapsedTime(start) : Within;
            var left = await ScheduleAsync([.. operations.Where((_, i) => written[i] is null)], time, concurrent);
            var next = 0;
            return Array.ConvertAll(written, outcome => outcome is null ? left[next++] : new(null, Written: outcome));
        }

        Task<OperationResult[]> ScheduleAsync(IReadOnlyList<KeyOperation> some, TimeSpan within, int concurrent) =>
            BatchSchedule.RunAsync(
                some, operation => operation.Key, within, engine.Time,
                (operation, _, stop) => Forbidden(operation) is { } refusal ? new(new OperationResult(refusal))
                    : engine.Admission.IsStopping ? new(new OperationResult(new Refusal.NotBegun()))
                    : operation.Change is { } change ? ChangeAsync(operation.Key, Prepared(change), stop)
                    : ReadAsync(operation.Key, stop),
                operation => new OperationResult(Forbidden(operation) ?? new Refusal.NotBegun()), cancellation,
                concurrent);

        // Retries in a large batch are marked as bulk, so that they cannot use the part of the retry log that is
        // reserved for single requests.
        Change Prepared(Change change) => change with
        {
            Options = isBulk || (isLarge && change.RepeatAge != TimeSpan.Zero) ? ChangeOptions.Bulk : change.Options,
        };
    }

    /// <summary>The operation as <see cref="BulkWrites"/> needs it; without a change that must run alone.</summary>
    private KeyOperation ForBulk(KeyOperation operation)
    {
        var (key, change) = (operation.Key, operation.Change!);
        if (change.Operation.Returns == Returns.Value || engine.RefusalOf(caller, key, change) is not null)
            return new(key, null);
        return new(key, change with
        {
            Id = change.Id == default ? engine.Ids.Next() : change.Id,
            Options = ChangeOptions.Bulk,
        });
    }

    private bool IsRetry(KeyOperation operation) =>
        operation.Change is { RepeatAge.Ticks: not 0 } && Forbidden(operation) is null;

    /// <summary>
    /// Checks the caller's permission for an operation. A permission error takes precedence over the batch's own
    /// errors, such as running out of time, which would invite a pointless retry.
    /// </summary>
    private Refusal? Forbidden(KeyOperation operation) =>
        caller.Lacks(operation.Change is null ? Role.Read : Role.Write, operation.Key.Text);

    private async ValueTask<OperationResult> ReadAsync(Key key, CancellationToken cancellation)
    {
        if (IsFull) return new(new Refusal.AnswerTooLong());
        var read = await engine.GetAsync(caller, key, Consistency.Linearizable, cancellation);
        var refusal = read.Value is ReadResult.Found found ? NoRoom(found.Value) : read.Refusal;
        // If no memory could be reserved for the value, the result must not keep a reference to it.
        return refusal is null ? new(null, Read: read.Value) : new(refusal);
    }

    /// <summary>
    /// Reserves room in the response for a value, or returns why there is none. The first value is exempt from the
    /// response size limit, so that a batch can read any single key.
    /// </summary>
    private Refusal? NoRoom(Value value)
    {
        var length = value.Bytes.Length;
        if (Interlocked.Add(ref _answerBytes, length) > Math.Max(length, _maxAnswerBytes))
            return new Refusal.AnswerTooLong();
        return caller.TryTake(bytesOf(value)) ? null : new Refusal.Overloaded();
    }

    private async ValueTask<OperationResult> ChangeAsync(Key key, Change change, CancellationToken cancellation)
    {
        if (change.Operation.Returns == Returns.Value && IsFull) return new(new Refusal.AnswerTooLong());
        var written = await engine.ChangeAsync(caller, key, change, cancellation);
        if (written.Value is Outcome.Committed { Value: { } value })
        {
            Interlocked.Add(ref _answerBytes, value.Bytes.Length);
            caller.Reservation?.Take(bytesOf(value));
        }
        return new(written.Refusal, Written: written.Value);
    }
}

/// <summary>A read or a change of one key, in a batch or a transaction.</summary>
/// <param name="Change">The change; null for a read.</param>
internal readonly record struct KeyOperation(Key Key, Change? Change)
{
    /// <summary>Whether the change is a push or an acknowledgment, which only a transaction may have.</summary>
    public QueueStep Queue { get; init; }
}

/// <summary>The result of one operation: a refusal, a read result or a write result.</summary>
internal readonly record struct OperationResult(Refusal? Refusal, ReadResult? Read = null, Outcome? Written = null);
