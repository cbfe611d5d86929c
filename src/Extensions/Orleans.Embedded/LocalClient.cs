using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Client;
using OrleansKv.Client.Retrying;
using OrleansKv.Engine;
using OrleansKv.Providers;

namespace OrleansKv.Embedded;

/// <summary>
/// A client that calls the node in this process directly, for the keys of one application. The node proposes a change
/// itself or forwards it to the key's owner (rule R110). Retries work as in the other clients.
/// </summary>
/// <param name="whileBusy">The longer deadline for a busy store; null for none.</param>
internal sealed class LocalClient(
    ILocalEngine node, string? application, ILogger log, TimeProvider time, Random random,
    BusyDeadline? whileBusy = null)
    : IChangeClient, IQueueClient, IHasReplica
{
    private const string Stranded = "The silo is stopping, and the store is unavailable.";

    /// <summary>
    /// The node ends an attempt by its own operation timeout. The timeout here is close to that, so that the send
    /// window shrinks before operations time out.
    /// </summary>
    private static readonly RetryPolicy Policy = new() { AttemptTimeout = TimeSpan.FromSeconds(3) };

    private static readonly string[] LocalTarget = ["the replica of this silo"];
    private static readonly TimeSpan WatchPause = TimeSpan.FromMilliseconds(200);

    private readonly RetryLoop<string> _loop =
        new(Policy, time, random) { Transport = "embedded", MaxInFlight = 1024, WhileBusy = whileBusy };

    private readonly Caller _caller = new(Grant.Everything("the application"), FrontEndRules.Default)
    {
        Application = application,
        Instance = random.Next(),
        IsEmbedded = true,
    };

    public JsonSerializerOptions Json => JsonSerializerOptions.Web;

    public ILogger Logger => log;

    /// <summary>The engine, for an attempt that begins now.</summary>
    private AdmittedCalls Calls => new(node.Engine, _caller with { Arrival = Arrival.Now(node.Engine.Time) });

    public async Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default)
    {
        var (valid, given) = (KeyOf(key, nameof(key)), options.Checked());
        var ended = await RunAsync<ReadResult>(
            Operation.Get(key, given.Deadline) with { IsLocal = given.Consistency == Consistency.Local },
            async stop => node.IsStranded
                ? new Attempt<ReadResult>.Answered(new ReadResult.Unavailable(Stranded), true)
                : await Calls.GetAsync(valid, given.Consistency, stop) switch
                {
                    { Refusal: Refusal.Overloaded refusal } => Overloaded<ReadResult>(refusal),
                    { Value: ReadResult.Unavailable(var reason) } => Busy<ReadResult>(reason),
                    var read => new Attempt<ReadResult>.Answered(read.OrThrow(), true)
                    {
                        Bytes = (read.Value as ReadResult.Found)?.Value.Bytes.Length ?? 0,
                    },
                },
            cancellationToken).ConfigureAwait(false);
        return ended is RetryResult<ReadResult>.Answered(var result, _)
            ? result
            : new ReadResult.Unavailable(ended.WhyNot);
    }

    public async ValueTask<LocalHint?> PeekAsync(string key)
    {
        if (node.IsStranded) return null;
        var reading = node.Engine.GetAsync(_caller, KeyOf(key, nameof(key)), Consistency.Local, CancellationToken.None);
        return LocalHint.Of((await reading.ConfigureAwait(false)).OrThrow());
    }

    public Task<WriteResult> ChangeAsync(BatchOperation operation, CancellationToken cancellationToken) =>
        ChangeAsync(operation.Prepare(), cancellationToken);

    public Task<WriteResult> TryPushAsync(
        string prefix, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default)
    {
        var put = SequenceCalls.Prepare(prefix, value, options);
        var key = node.Engine.Sequences.KeyOf(_caller, prefix).OrThrow(nameof(prefix));
        return SendAsync("push", put, (change, _) => Calls.PushAsync(key, change), cancellationToken);
    }

    public async Task<ClaimedJob?> SendAsync(ClaimRequest request, CancellationToken cancellationToken)
    {
        var (start, age) = (time.GetTimestamp(), new RepeatAge(time));
        ClaimedJob? job = null;
        var ended = await RunAsync<WriteResult>(
            request.AsOperation(),
            stop => age.TryAsync(since => AttemptAsync(() => ClaimOnceAsync(since, stop))),
            cancellationToken).ConfigureAwait(false);
        var result = ended is RetryResult<WriteResult>.Answered(var answer, _) ? answer : ended.Unanswered;
        return result is WriteResult.Committed ? job : throw QueueCalls.ExceptionOf(result, request.Queue);

        async ValueTask<Result<Outcome>> ClaimOnceAsync(TimeSpan? since, CancellationToken stop)
        {
            var claimed = await Calls.ClaimAsync(request.After(time.GetElapsedTime(start), since), stop);
            if (claimed.Refusal is { } refusal) return refusal;
            job = claimed.Value.Job;
            return claimed.Value.Failure ?? new Outcome.Committed(0, false);
        }
    }

    public async Task<WriteResult> SendAsync(JobChange change, CancellationToken cancellationToken)
    {
        var ended = await RunAsync<WriteResult>(
            change.AsOperation(), stop => AttemptAsync(() => Calls.ChangeJobAsync(change, stop)), cancellationToken)
            .ConfigureAwait(false);
        return ended is RetryResult<WriteResult>.Answered(var result, _) ? result : ended.Unanswered;
    }

    public Task<QueueStatus> ReadStatusAsync(string queue, CancellationToken cancellationToken) =>
        ReadAsync("queue", stop => Calls.QueueStatusAsync(queue, stop), cancellationToken);

    public Task<DeadLetterPage> ReadDeadLettersAsync(
        string queue, string? cursor, CancellationToken cancellationToken) =>
        ReadAsync("list", stop => Calls.ListDeadLettersAsync(queue, cursor, stop), cancellationToken);

    public Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default) =>
        throw new RequestRefusedException(400, "bad-request", Applications.NoClear);

    public async Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default)
    {
        var prepared = PreparedOperation.Of(operations, deadline);
        foreach (var operation in prepared) KeyOf(operation.Key.Text, nameof(operations));
        // Copy the values now: an operation may wait for its turn while the caller reuses its array.
        prepared = Array.ConvertAll(prepared, operation => operation.Identified(node.Engine.Ids));
        return await ClientBatch.RunAsync(
            this, prepared, deadline ?? Policy.Deadline, time, ChangeAsync, cancellationToken).ConfigureAwait(false);
    }

    public async Task<TransactionResult> TryTransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default)
    {
        var (prepared, age) = (new PreparedTransaction(transaction), new RepeatAge(time));
        foreach (var key in prepared.Keys) KeyOf(key.Text, nameof(transaction));
        var ended = await RunAsync<TransactionResult>(
            prepared.AsOperation(), stop => age.TryAsync(since => AttemptAsync(prepared, since, stop)),
            cancellationToken).ConfigureAwait(false);
        return prepared.ForCaller(prepared.EndOf(ended), this);
    }

    public IAsyncEnumerable<KeyEntry> ListAsync(
        string prefix = "", bool values = false, CancellationToken cancellationToken = default) =>
        RangeCalls.EntriesAsync(this, new(Key.CheckPrefix(prefix), null, 1), values, long.MaxValue, cancellationToken);

    public async Task<EntryPage> ListPageAsync(
        ListQuery query, bool values = false, CancellationToken cancellationToken = default)
    {
        OptionChecks.CheckPage(query, values);
        var valid = query.Checked();
        var ended = await RunAsync<ListResult>(
            new("list", Repetition.Read),
            async stop => await Calls.ListAsync(valid, values, stop) switch
            {
                { Refusal: Refusal.Overloaded refusal } => Overloaded<ListResult>(refusal),
                { Refusal: Refusal.NoSnapshot lost } => throw RequestRefusedException.NoSnapshot(lost.Message),
                { Value.Error: { } reason } when node.IsStranded => throw new StoreUnavailableException(reason),
                { Value.Error: { } reason } => Busy<ListResult>(reason),
                var found => new Attempt<ListResult>.Answered(found.OrThrow(), true),
            },
            cancellationToken).ConfigureAwait(false);
        return ended is RetryResult<ListResult>.Answered(var page, _)
            ? new([.. page.Keys.Select(EntryOf)], page.Cursor, page.Count)
            : throw new StoreUnavailableException(ended.WhyNot);

        KeyEntry EntryOf(ListedKey listed) =>
            new(listed.Key.Text, listed.Entry.Revision, values ? listed.Entry.Value : null, listed.Entry.ExpiresAt);
    }

    public async Task<KeyHistory> GetHistoryAsync(string key, CancellationToken cancellationToken = default)
    {
        var valid = KeyOf(key, nameof(key));
        return await ReadAsync("history", stop => Calls.GetHistoryAsync(valid, stop), cancellationToken)
            .ConfigureAwait(false);
    }

    public IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null, CancellationToken cancellationToken = default) =>
        Detached.EnumerateAsync(
            EventsAsync(Key.CheckPrefix(prefix), options.Checked(), cancellationToken), cancellationToken)
            .Narrowed(prefix, options);

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(node.Status with { BusyKeys = node.Engine.Sampler.Busiest(_caller.Grant) });

    private delegate ValueTask<Result<Outcome>> Send(Change change, CancellationToken stop);

    private static Attempt<T> Busy<T>(string reason) => new Attempt<T>.Busy(reason, null);

    private static Attempt<T> Overloaded<T>(Refusal refusal) =>
        Attempt<T>.NotServed(refusal.Message, isOverloaded: true);

    private Key KeyOf(string name, string paramName)
    {
        ArgumentNullException.ThrowIfNull(name, paramName);
        return node.Engine.KeyOf(_caller, name, mustExist: false).OrThrow(paramName);
    }

    /// <summary>Runs a read that the engine refuses while no majority answers, with retries.</summary>
    private async Task<T> ReadAsync<T>(
        string name, Func<CancellationToken, ValueTask<Result<T>>> read, CancellationToken cancellationToken)
    {
        var ended = await RunAsync<T>(
            new(name, Repetition.Read),
            async stop => await read(stop) switch
            {
                { Refusal: Refusal.Overloaded refusal } => Overloaded<T>(refusal),
                { Refusal: Refusal.Unavailable } when node.IsStranded => throw new StoreUnavailableException(Stranded),
                { Refusal: Refusal.Unavailable(var reason) } => Busy<T>(reason),
                var result => new Attempt<T>.Answered(result.OrThrow(), true),
            },
            cancellationToken).ConfigureAwait(false);
        return ended is RetryResult<T>.Answered(var answer, _)
            ? answer
            : throw new StoreUnavailableException(ended.WhyNot);
    }

    private async Task<WriteResult> ChangeAsync(PreparedOperation operation, CancellationToken cancellationToken)
    {
        var key = KeyOf(operation.Key.Text, "key");
        return await SendAsync(
            operation.Change!.Operation.CallName, operation,
            (change, stop) => Calls.ChangeAsync(key, change, stop), cancellationToken)
            .ConfigureAwait(false);
    }

    private async Task<WriteResult> SendAsync(
        string name, PreparedOperation operation, Send send, CancellationToken cancellationToken)
    {
        var (change, age) = (operation.Identified(node.Engine.Ids).Change!, new RepeatAge(time));
        var ended = await RunAsync<WriteResult>(
            Operation.Change(name, operation.Key.Text, change, operation.Deadline),
            stop => age.TryAsync(since => AttemptAsync(send, change, since, stop)),
            cancellationToken).ConfigureAwait(false);
        return ended is RetryResult<WriteResult>.Answered(var result, _) ? result : ended.Unanswered;
    }

    /// <param name="age">The time since the first attempt with an unknown outcome; null if there was none.</param>
    private Task<Attempt<WriteResult>> AttemptAsync(Send send, Change change, TimeSpan? age, CancellationToken stop)
    {
        if (age is { } since) change = change with { RepeatAge = TimeSpan.FromTicks(Math.Max(1, since.Ticks)) };
        return AttemptAsync(() => send(change, stop));
    }

    private async Task<Attempt<WriteResult>> AttemptAsync(Func<ValueTask<Result<Outcome>>> write)
    {
        if (node.IsStranded) return new Attempt<WriteResult>.Answered(new WriteResult.NotApplied(Stranded), false);
        var written = await write();
        if (written.Refusal is Refusal.Overloaded refusal) return Overloaded<WriteResult>(refusal);
        if (written.Refusal is Refusal.Unavailable(var why)) return Busy<WriteResult>(why);
        return written.OrThrow().ToResult() switch
        {
            WriteResult.NotApplied(var reason) => Busy<WriteResult>(reason),
            WriteResult.Unknown { IsForgotten: false, Reason: var reason } => new Attempt<WriteResult>.Lost(reason),
            var result => new Attempt<WriteResult>.Answered(result, result is WriteResult.Committed),
        };
    }

    /// <param name="age">The time since the first attempt with an unknown outcome; null if there was none.</param>
    private async Task<Attempt<TransactionResult>> AttemptAsync(
        PreparedTransaction transaction, TimeSpan? age, CancellationToken stop)
    {
        if (node.IsStranded)
            return new Attempt<TransactionResult>.Answered(
                transaction.Failed(new WriteResult.NotApplied(Stranded)), false);
        var request = new Engine.TransactionRequest(
            [.. transaction.If.Select(test => new KeyCondition(test.Key, test.Condition))],
            [.. transaction.Then.Select(step => new KeyOperation(step.Key, step.Change) { Queue = step.Queue })],
            [.. transaction.Else.Select(step => new KeyOperation(step.Key, step.Change) { Queue = step.Queue })])
        {
            Idempotency = transaction.IdempotencyKey is { } text
                ? new(text, age ?? default) { KeepsReceipt = transaction.KeepsReceipt }
                : null,
        };
        var outcome = await Calls.TransactAsync(request, stop);
        if (outcome.Refusal is Refusal.Overloaded refusal) return Overloaded<TransactionResult>(refusal);
        var ended = outcome.OrThrow();
        var result = ended.Result.ToResult();
        return TransactionAttempts.Classify(result is WriteResult.Committed
            ? new(result, ended.Succeeded,
                [.. ended.Results.Select(step => PreparedTransaction.ResultOf(step.Read, step.Written?.ToResult()))])
            : transaction.Failed(result, ended.RefusedAt, ended.Succeeded));
    }

    /// <summary>
    /// Streams the events of a watch. With no other node to fail over to, it keeps reopening the watch on this one, and
    /// throws once the node has closed.
    /// </summary>
    private async IAsyncEnumerable<StoreEvent> EventsAsync(
        string prefix, WatchOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var delivered = options.History ? new DeliveredRevisions() : null;
        var connection = new WatchConnection(options);
        var query = options.ToQuery(prefix);
        while (true)
        {
            switch ((await node.Engine.WatchAsync(_caller, query, cancellationToken).ConfigureAwait(false)).OrThrow())
            {
                case WatchOpening.Opened(var events):
                    if (connection.Note(failure: null) is { } back) yield return back;
                    await foreach (var e in events.WithCancellation(cancellationToken).ConfigureAwait(false))
                    {
                        query = query with { Token = e.Token };
                        if (EventOf(e, options.Values) is { } found && delivered?.IsNew(found) is not false)
                            yield return options.History ? found with { Time = e.Time } : found;
                    }
                    break;
                case WatchOpening.Gone(var reason):
                    query = query with { Token = null, Snapshot = true };
                    delivered?.Clear();
                    yield return new StoreEvent.Resync(reason, null);
                    continue;
                case WatchOpening.Unavailable(var reason):
                    if (connection.Note(reason) is { } lost) yield return lost;
                    break;
            }
            await Task.Delay(WatchPause, time, cancellationToken).ConfigureAwait(false);
            if (node.IsClosed) throw new StoreUnavailableException("The replica of this silo has stopped.");
        }
    }

    private static StoreEvent? EventOf(WatchEvent e, bool withValues) => e.Kind switch
    {
        WatchKind.Ready => new StoreEvent.Ready(e.Token),
        WatchKind.Put => new StoreEvent.Put($"{e.Key}", withValues ? e.Value : null, e.Revision, e.ExpiresAt, e.Token),
        WatchKind.Delete => new StoreEvent.Deleted($"{e.Key}", e.Revision, e.Token),
        WatchKind.Expire => new StoreEvent.Expired($"{e.Key}", e.Revision, e.Token),
        WatchKind.Gap => new StoreEvent.Gap($"{e.Key}", e.Revision, e.Reason ?? "", e.Token),
        WatchKind.Clear => new StoreEvent.Cleared(e.Revision, e.Token),
        WatchKind.Resync => new StoreEvent.Resync(e.Reason ?? "", e.Token),
        WatchKind.Synced => new StoreEvent.Synced(e.Token),
        _ => null,
    };

    /// <summary>
    /// Runs an operation with retries, whose continuations do not wait for a calling grain. A caller that cancels does
    /// not wait for the attempt, which keeps its place until it ends.
    /// </summary>
    private Task<RetryResult<T>> RunAsync<T>(
        Operation operation, Func<CancellationToken, Task<Attempt<T>>> attempt, CancellationToken cancellationToken) =>
        Detached.RunAsync(
            () => _loop.RunAsync<T>(operation, LocalTarget, (_, _, stop) => TryAsync(attempt, stop), cancellationToken))
            .WaitAsync(cancellationToken);

    /// <summary>Makes one attempt, and attributes its failure to this process if that has just stalled.</summary>
    private async Task<Attempt<T>> TryAsync<T>(
        Func<CancellationToken, Task<Attempt<T>>> attempt, CancellationToken stop)
    {
        var end = await attempt(stop).ConfigureAwait(false);
        return end is { Failure: not null, Cause: FailureCause.Other } && node.IsStalled
            ? end with { Cause = FailureCause.Stalled }
            : end;
    }
}
