using Orleans.Concurrency;
using Orleans.GrainDirectory;
using OrleansKv.Engine;
using OrleansKv.Grains.Placement;

namespace OrleansKv.Grains;

/// <summary>
/// The grain at which Orleans clients' calls enter the store. Every node has its own, so calls need no directory
/// lookup, which could go to a dead silo.
/// </summary>
[StatelessWorker(1), Reentrant]
[GrainDirectory(ComputedDirectory.Name)]
[GrainType("orleanskv-store")] // see NodeGrainTypes
internal sealed class StoreGrain(
    StoreEngine engine, WatchPages watches, SharedReplies replies, IClusterView view,
    ISharedChangeFilter? filter = null)
    : Grain, IStoreGrain, ITransactionGrain, IQueueGrain, ISharedChangeGrain, IIncomingGrainCallFilter
{
    /// <summary>The client of the call that has just begun. A method must read it before its first await.</summary>
    private Caller Client { get; set; } = ClientCalls.Client;

    /// <summary>
    /// The call filter: stamps the call's arrival, checks that the client expects this cluster's data, identifies the
    /// client for fair sharing under overload, and charges the response's memory.
    /// </summary>
    public async Task Invoke(IIncomingGrainCallContext context)
    {
        var arrival = Arrival.Now(engine.Time);
        if (StoreContext.DataId is { } expected && await engine.CheckDataIdAsync(expected, null) is { } refusal)
            throw StoreContext.Rejection(refusal.Message);
        Client = ClientCalls.Client with { Instance = context.SourceId.GetHashCode(), Arrival = arrival };
#pragma warning disable ORLEANS0014 // the rest uses no state of the grain
        await StartOffScheduler(context).ConfigureAwait(false);
#pragma warning restore ORLEANS0014
        if (context.Result is IBudgetedAnswer answer) UnsentAnswer.Charge(engine, answer);
    }

    public Task<KeyRead> GetAsync(string key, CancellationToken cancellationToken) =>
        ClientCalls.GetAsync(engine, Client, key, Consistency.Linearizable, cancellationToken);

    public Task<KeyRead> GetSettledAsync(string key, CancellationToken cancellationToken) =>
        ClientCalls.GetAsync(engine, Client, key, Consistency.Settled, cancellationToken);

    public Task<HistoryRead> GetHistoryAsync(string key, CancellationToken cancellationToken) =>
        ClientCalls.GetHistoryAsync(engine, Client, key, cancellationToken);

    public Task<KeyWrite> ChangeAsync(string key, KeyChange change, CancellationToken cancellationToken) =>
        ClientCalls.ChangeAsync(engine, Client, key, change, cancellationToken);

    public Task<SharedReply> ChangeEachAsync(SharedChange[] changes)
    {
        if (changes is not { Length: > 0 and <= SharedChange.MaxPerMessage })
            throw new ArgumentException(
                $"A message must have 1 to {SharedChange.MaxPerMessage} changes.", nameof(changes));
        var caller = Client;
        return replies.ReplyAsync([.. changes.Select((change, index) => RunSharedAsync(caller, change, index))]);
    }

    public Task<SharedReply> CollectAsync(Guid ticket) => replies.CollectAsync(ticket);

    public async Task<KeyWrite> PushAsync(string prefix, KeyChange put, CancellationToken cancellationToken)
    {
        using var span = ClientCalls.Trace();
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(put);
        var key = engine.Sequences.KeyOf(Client, prefix);
        var caller = ClientCalls.WithDeadlineOf(put, Client);
        cancellationToken.ThrowIfCancellationRequested();
        var pushed = await new AdmittedCalls(engine, caller).PushAsync(key.OrThrow(nameof(prefix)), put.ToChange());
        return ClientCalls.IfOverloaded(pushed.Refusal) ?? KeyWrite.From(pushed.OrThrow(nameof(put)).ToResult());
    }

    public async Task<TransactionReply> TransactAsync(TransactionCall call, CancellationToken cancellationToken)
    {
        using var span = ClientCalls.Trace();
        if (call.IdempotencyKey is { } given && !IdempotencyKeys.IsValid(given))
            throw new ArgumentException(
                $"The idempotency key must be 1 to {IdempotencyKeys.MaxLength} printable ASCII characters.",
                nameof(call));
        var request = new TransactionRequest(
            [.. call.If.Select(test => new KeyCondition(KeyOf(test.Key), test.Change!.ToChange().Condition))],
            [.. call.Then.Select(OperationOf)], [.. call.Else.Select(OperationOf)])
        {
            Idempotency = call.IdempotencyKey is { } text
                ? new(text, call.Age) { KeepsReceipt = call.KeepsReceipt }
                : null,
        };
        cancellationToken.ThrowIfCancellationRequested();
        var outcome = await new AdmittedCalls(engine, Client).TransactAsync(request, cancellationToken);
        if (ClientCalls.IfOverloaded(outcome.Refusal) is { } refused) return new(refused, false, [], null);
        var ended = outcome.OrThrow();
        var written = KeyWrite.From(ended.Result.ToResult());
        return new(written, ended.Succeeded, [.. ended.Results.Select(ResultOf)], ended.RefusedAt);

        KeyOperation OperationOf(TransactionStep step) =>
            new(KeyOf(step.Key), step.Change?.ToChange()) { Queue = step.Queue };

        static StepResult ResultOf(OperationResult result) => new(
            result.Read is { } read ? KeyRead.From(read) : null,
            result.Written is { } change ? KeyWrite.From(change.ToResult()) : null);
    }

    public Task<JobsReply> ClaimAsync(ClaimCall call, CancellationToken cancellationToken) =>
        QueueGrainCalls.ClaimAsync(new(engine, Client), call, watches.Stopping, cancellationToken);

    public Task<KeyWrite> ChangeJobAsync(
        JobAction action, string key, TimeSpan duration, string? idempotencyKey, CancellationToken cancellationToken)
    {
        if (!Enum.IsDefined(action)) throw new ArgumentException($"The action {action} is unknown.", nameof(action));
        var job = JobKey.Parse(key) ?? throw new ArgumentException(JobKey.BadReceipt, nameof(key));
        return QueueGrainCalls.ChangeJobAsync(
            new(engine, Client), new(action, job, duration) { IdempotencyKey = idempotencyKey }, cancellationToken);
    }

    public Task<JobsReply> ListDeadLettersAsync(string queue, string? cursor, CancellationToken cancellationToken) =>
        QueueGrainCalls.ListDeadLettersAsync(new(engine, Client), queue, cursor, cancellationToken);

    public Task<QueueStatusReply> GetQueueStatusAsync(string queue, CancellationToken cancellationToken) =>
        QueueGrainCalls.GetQueueStatusAsync(new(engine, Client), queue, cancellationToken);

    public async Task<KeyWrite> ClearAsync(CancellationToken cancellationToken)
    {
        using var span = ClientCalls.Trace();
        cancellationToken.ThrowIfCancellationRequested();
        return KeyWrite.From((await engine.ClearAsync(Client, 0, cancellationToken)).OrThrow().ToResult());
    }

    public async Task<KeyWrite> BeginClearAsync(CancellationToken cancellationToken) =>
        KeyWrite.From((await engine.BeginClearAsync(Client, cancellationToken)).OrThrow().ToResult());

    public async Task<KeyWrite> ClearEpochAsync(long epoch, CancellationToken cancellationToken)
    {
        using var span = ClientCalls.Trace();
        if (epoch < 0) throw new ArgumentException("The epoch must not be negative.", nameof(epoch));
        cancellationToken.ThrowIfCancellationRequested();
        return KeyWrite.From((await engine.ClearEpochAsync(Client, epoch, cancellationToken)).OrThrow().ToResult());
    }

    public Task<WatchPage> WatchAsync(KeyWatch watch, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(watch);
        ArgumentNullException.ThrowIfNull(watch.Prefix);
        return watches.NextAsync(watch, cancellationToken);
    }

    public Task<KeyPage> ListAsync(
        string prefix, string? after, int limit, bool withValues, CancellationToken cancellationToken) =>
        ListRangeAsync(new(prefix, after, limit), withValues, cancellationToken);

    public async Task<KeyPage> ListRangeAsync(ListQuery query, bool withValues, CancellationToken cancellationToken)
    {
        using var span = ClientCalls.Trace();
        ArgumentNullException.ThrowIfNull(query);
        var page = await new AdmittedCalls(engine, Client).ListAsync(query.Checked(), withValues, cancellationToken);
        return page.Refusal switch
        {
            Refusal.Overloaded refusal => new() { Error = refusal.Message, IsOverloaded = true },
            Refusal.NoSnapshot lost => new() { Error = lost.Message, IsSnapshotLost = true },
            _ => KeyPage.From(page.OrThrow(), withValues),
        };
    }

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken) =>
        Task.FromResult(view.Status with { BusyKeys = engine.Sampler.Busiest(Client.Grant) });

    /// <summary>
    /// Starts a call on this thread, but lets it continue on the thread pool. The engine is thread-safe, and on the
    /// grain's scheduler each of its awaits would allocate a task, and all clients' calls would run one at a time.
    /// </summary>
    private static Task StartOffScheduler(IIncomingGrainCallContext context)
    {
        var start = new Task<Task>(static call => ((IIncomingGrainCallContext)call!).Invoke(), context);
        start.RunSynchronously(TaskScheduler.Default);
#pragma warning disable RS0030 // the task has ended
        return start.Result;
#pragma warning restore RS0030
    }

    /// <summary>
    /// Runs one change of a shared message, and turns its exception into a result. It needs no cancellation token,
    /// because it starts on arrival, and the engine never stops a change that it has admitted.
    /// </summary>
    private async Task<SharedResult> RunSharedAsync(Caller caller, SharedChange shared, int index)
    {
        try
        {
            return new(index, await (filter?.InvokeAsync(shared.Key, shared.Change, ServeAsync) ?? ServeAsync()));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // A derived exception is not about the arguments, but an error inside the store.
            return new(index, null, e.Message, IsInvalid: e.GetType() == typeof(ArgumentException));
        }

        Task<KeyWrite> ServeAsync() => ClientCalls.ChangeAsync(
            engine, caller, shared.Key, shared.Change, StoreContext.ParseTrace(shared.TraceParent, shared.TraceState),
            CancellationToken.None);
    }

    private Key KeyOf(string key) => ClientCalls.KeyOf(engine, key, mustExist: true);
}
