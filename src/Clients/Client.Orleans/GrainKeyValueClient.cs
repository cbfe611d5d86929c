using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Client.Retrying;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>The client over Orleans, through the store grain of a connected node.</summary>
internal sealed class GrainKeyValueClient : IChangeClient, IQueueClient
{
    /// <summary>The most keys in a page that includes values. With the largest values, the message is 32 MiB.</summary>
    private const int KeysWithValues = 32;

    private readonly OrleansKvOptions _options;
    private readonly ILogger _logger;
    private readonly StoreCalls _calls;
    private readonly GrainAttempts _store;
    private readonly RoutingKeys _routingKeys = new();
    private readonly TimeProvider _time;

    public GrainKeyValueClient(
        IGrainFactory grains, GatewayWatch gateways, OrleansKvOptions options, ILogger<GrainKeyValueClient> logger,
        TimeProvider time)
    {
        (_options, _logger, _time, _store) = (options, logger, time, new(grains, gateways, time));
        _calls = new(_store, options.Retry, logger, time);
    }

    public JsonSerializerOptions Json => _options.Json;

    public ILogger Logger => _logger;

    public TimeSpan? Deadline => _options.Retry.Deadline;

    public async Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default)
    {
        if (options is { Consistency: Consistency.Local })
            throw new ArgumentException(
                "The client over Orleans has no local reads: omit Consistency.Local, or use the client over HTTP.",
                nameof(options));
        var given = options.Checked();
        return await _calls.ReadAsync(Key.Existing(key).Text, given.Consistency, given.Deadline, cancellationToken)
            .ConfigureAwait(false);
    }

    public async Task<WriteResult> ChangeAsync(BatchOperation operation, CancellationToken cancellationToken)
    {
        var prepared = operation.Prepare();
        return await ChangeAsync(prepared.Identified(), cancellationToken).ConfigureAwait(false);
    }

    public async Task<WriteResult> TryPushAsync(
        string prefix, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        await SendAsync("push", SequenceCalls.Prepare(prefix, value, options).Identified(), _store.PushAsync,
            cancellationToken).ConfigureAwait(false);

    public async Task<ClaimedJob?> SendAsync(ClaimRequest request, CancellationToken cancellationToken)
    {
        var (start, age) = (_time.GetTimestamp(), new RepeatAge(_time));
        var ended = await _calls.RunAsync<JobsReply>(
            request.AsOperation(),
            (p, c) => age.TryAsync(since => _store.ClaimAsync(request.After(_time.GetElapsedTime(start), since), p, c)),
            cancellationToken).ConfigureAwait(false);
        if (ended is not RetryResult<JobsReply>.Answered(var reply, _))
            throw QueueCalls.ExceptionOf(ended.Unanswered, request.Queue);
        if (reply.Failure is { } failure) throw QueueCalls.ExceptionOf(failure.ToResult(), request.Queue);
        return reply.Jobs is [var job] ? job.ToClaimed() : null;
    }

    public Task<WriteResult> SendAsync(JobChange change, CancellationToken cancellationToken) =>
        _calls.WriteAsync(change.AsOperation(), (p, c) => _store.ChangeJobAsync(change, p, c), cancellationToken);

    public async Task<QueueStatus> ReadStatusAsync(string queue, CancellationToken cancellationToken) =>
        StoreCalls.AnswerOf(await _calls.RunAsync<QueueStatusReply>(
            new("queue", Repetition.Read), (p, c) => _store.QueueStatusAsync(queue, p, c), cancellationToken)
            .ConfigureAwait(false)).ToStatus();

    public async Task<DeadLetterPage> ReadDeadLettersAsync(
        string queue, string? cursor, CancellationToken cancellationToken)
    {
        var page = StoreCalls.AnswerOf(await _calls.RunAsync<JobsReply>(
            new("list", Repetition.Read), (p, c) => _store.ListDeadLettersAsync(queue, cursor, p, c), cancellationToken)
            .ConfigureAwait(false));
        return new([.. page.Jobs.Select(job => job.ToDeadLetter())], page.Cursor);
    }

    public Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default) =>
        _calls.ClearAsync(cancellationToken);

    public async Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default)
    {
        var prepared = Array.ConvertAll(PreparedOperation.Of(operations, deadline), each => each.Identified());
        return await ClientBatch.RunAsync(
            this, prepared, deadline ?? _options.Retry.Deadline, _time, ChangeAsync, cancellationToken)
            .ConfigureAwait(false);
    }

    public async Task<TransactionResult> TryTransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default)
    {
        var (prepared, age) = (new PreparedTransaction(transaction), new RepeatAge(_time));
        var call = new TransactionCall(
            [.. prepared.If.Select(test => TransactionStep.From(test.Key, new(default, null, test.Condition)))],
            [.. prepared.Then.Select(step => TransactionStep.From(step.Key, step.Change, step.Queue))],
            [.. prepared.Else.Select(step => TransactionStep.From(step.Key, step.Change, step.Queue))],
            prepared.IdempotencyKey)
        {
            KeepsReceipt = prepared.KeepsReceipt,
        };
        var routingKey = _routingKeys.Choose(prepared);
        var ended = await _calls.RunAsync<TransactionResult>(
            prepared.AsOperation(),
            (p, c) => age.TryAsync(
                since => _store.TransactAsync(prepared, call with { Age = since ?? default }, routingKey, p, c)),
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
        query = query.Checked() with { Limit = values ? Math.Min(query.Limit, KeysWithValues) : query.Limit };
        var page = StoreCalls.AnswerOf(await _calls.ListAsync(query, values, cancellationToken).ConfigureAwait(false));
        if (page.IsSnapshotLost) throw RequestRefusedException.NoSnapshot(page.Error!);
        return new([.. page.Keys.Zip(page.Entries, EntryOf)], page.Cursor, Math.Max(page.Count, page.Keys.Count));
    }

    public async Task<KeyHistory> GetHistoryAsync(string key, CancellationToken cancellationToken = default) =>
        (await _calls.GetHistoryAsync(Key.Existing(key).Text, cancellationToken).ConfigureAwait(false)).OrThrow();

    public IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null, CancellationToken cancellationToken = default)
    {
        var watch = new GrainWatch(_store, _time, _logger, Key.CheckPrefix(prefix), options.Checked());
        return Detached.EnumerateAsync(watch.RunAsync(cancellationToken), cancellationToken).Narrowed(prefix, options);
    }

    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        _calls.StatusAsync(cancellationToken);

    private Task<WriteResult> ChangeAsync(PreparedOperation operation, CancellationToken cancellationToken) =>
        SendAsync(operation.Change!.Operation.CallName, operation, _store.ChangeAsync, cancellationToken);

    private Task<WriteResult> SendAsync(
        string name, PreparedOperation operation,
        Func<string, KeyChange, TimeSpan, CancellationToken, Task<Attempt<WriteResult>>> attempt,
        CancellationToken cancellationToken) => _calls.SendAsync(
        Operation.Change(name, operation.Key.Text, operation.Change!, operation.Deadline), operation.Key.Text,
        KeyChange.From(operation.Change!), attempt, cancellationToken);

    private static KeyEntry EntryOf(string key, KeyRead read) =>
        new(key, read.Revision, Bytes.ToValue(read.Value, read.ContentType), read.ExpiresAt);
}
