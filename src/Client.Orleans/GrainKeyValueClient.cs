using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Client.Retrying;
using OrleansKv.Grains;

namespace OrleansKv.Client;

/// <summary>The client over Orleans, through the store grain of a connected node.</summary>
internal sealed class GrainKeyValueClient : IChangeClient
{
    private const string Transport = "orleans";

    /// <summary>Keys in a page with values: with the longest values, a message of 32 MiB.</summary>
    private const int KeysWithValues = 32;

    private static readonly string[] Cluster = ["the cluster"];

    private readonly OrleansKvOptions _options;
    private readonly ILogger _logger;
    private readonly RetryLoop<string> _loop;
    private readonly GrainAttempts _store;
    private readonly TimeProvider _time;

    public GrainKeyValueClient(
        IGrainFactory grains, OrleansKvOptions options, ILogger<GrainKeyValueClient> logger,
        TimeProvider time)
    {
        (_options, _logger, _time) = (options, logger, time);
#pragma warning disable RS0030 // jitter of retries, which no test has to repeat
        _loop = new(options.Retry, time, Random.Shared) { Transport = Transport, Failed = NoteFailure };
#pragma warning restore RS0030
        _store = new(grains, time);
    }

    public JsonSerializerOptions Json => _options.Json;

    public ILogger Logger => _logger;

    public async Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default)
    {
        var (valid, given) = (Key.Existing(key).Text, options.Checked());
        var ended = await RunAsync<ReadResult>(
            new("get", Repetition.Read, given.Deadline), (p, c) => _store.ReadAsync(valid, p, c),
            cancellationToken).ConfigureAwait(false);
        return ended is RetryResult<ReadResult>.Answered(var result, _)
            ? result
            : new ReadResult.Unavailable(ended.WhyNot);
    }

    public async Task<WriteResult> ChangeAsync(BatchOperation operation, CancellationToken cancellationToken) =>
        await ChangeAsync(operation.Prepare().Identified(), cancellationToken).ConfigureAwait(false);

    public async Task<WriteResult> TryPushAsync(
        string prefix, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        await SendAsync("push", SequenceCalls.Prepare(prefix, value, options).Identified(), _store.PushAsync,
            cancellationToken).ConfigureAwait(false);

    public async Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default)
    {
        var clear = new ClearAttempts(_store, _time);
        return ResultOf(await RunAsync<WriteResult>(
            new("clear", Repetition.AtRevision), clear.NextAsync, cancellationToken).ConfigureAwait(false));
    }

    public async Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default)
    {
        var prepared = Array.ConvertAll(PreparedOperation.Of(operations), operation => operation.Identified());
        OptionChecks.CheckDeadline(deadline, nameof(deadline));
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
            [.. prepared.Then.Select(step => TransactionStep.From(step.Key, step.Change))],
            [.. prepared.Else.Select(step => TransactionStep.From(step.Key, step.Change))], prepared.IdempotencyKey);
        return prepared.EndOf(await RunAsync<TransactionResult>(
            prepared.AsOperation(),
            (p, c) => age.TryAsync(since => _store.TransactAsync(prepared, call with { Age = since ?? default }, p, c)),
            cancellationToken).ConfigureAwait(false));
    }

    public IAsyncEnumerable<KeyEntry> ListAsync(
        string prefix = "", bool values = false, CancellationToken cancellationToken = default) =>
        RangeCalls.EntriesAsync(this, new(Key.CheckPrefix(prefix), null, 1), values, long.MaxValue, cancellationToken);

    public async Task<EntryPage> ListPageAsync(
        ListQuery query, bool values = false, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(query);
        query = query.Checked() with { Limit = values ? Math.Min(query.Limit, KeysWithValues) : query.Limit };
        var page = Answer(await RunAsync<KeyPage>(
            new("list", Repetition.Read), (p, c) => _store.ListAsync(query, values, p, c), cancellationToken)
                .ConfigureAwait(false));
        return new([.. page.Keys.Zip(page.Entries, EntryOf)], page.Cursor, Math.Max(page.Count, page.Keys.Count));
    }

    public IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null, CancellationToken cancellationToken = default) =>
        new GrainWatch(_store, _time, _logger, Key.CheckPrefix(prefix), options.Checked())
            .RunAsync(cancellationToken);

    public async Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        Answer(await RunAsync<ClusterStatus>(
            new("status", Repetition.Read), _store.StatusAsync, cancellationToken).ConfigureAwait(false));

    private Task<WriteResult> ChangeAsync(PreparedOperation operation, CancellationToken cancellationToken) =>
        SendAsync(operation.Change!.Operation.CallName, operation, _store.ChangeAsync, cancellationToken);

    private async Task<WriteResult> SendAsync(
        string name, PreparedOperation operation,
        Func<string, KeyChange, TimeSpan, CancellationToken, Task<Attempt<WriteResult>>> attempt,
        CancellationToken cancellationToken)
    {
        var (age, change) = (new RepeatAge(_time), operation.Change!);
        var sent = KeyChange.From(change);
        return ResultOf(await RunAsync<WriteResult>(
            new(name, Operation.OfChange(change.Condition), operation.Deadline),
            (p, c) => age.TryAsync(since => attempt(
                operation.Key.Text, since is { } passed ? sent.Repeated(passed) : sent, p, c)),
            cancellationToken).ConfigureAwait(false));
    }

    private async Task<RetryResult<TReply>> RunAsync<TReply>(
        Operation operation, Func<TimeSpan, CancellationToken, Task<Attempt<TReply>>> attempt,
        CancellationToken cancellationToken)
    {
        var ended = await _loop.RunAsync<TReply>(
            operation, Cluster, (_, maxWait, stop) => attempt(maxWait, stop), cancellationToken)
                .ConfigureAwait(false);
        if (ended is RetryResult<TReply>.Unknown(var reason)) _logger.OutcomeUnknown(operation.Name, reason);
        return ended;
    }

    private void NoteFailure(string operation, string target, string reason, FailureCause cause)
    {
        ClientTelemetry.Failed(operation, Transport);
        _logger.AttemptFailed(operation, reason);
    }

    private static WriteResult ResultOf(RetryResult<WriteResult> ended) =>
        ended is RetryResult<WriteResult>.Answered(var result, _) ? result : ended.Unanswered;

    /// <exception cref="StoreUnavailableException">There was none.</exception>
    private static T Answer<T>(RetryResult<T> ended) =>
        ended is RetryResult<T>.Answered(var reply, _) ? reply : throw new StoreUnavailableException(ended.WhyNot);

    private static KeyEntry EntryOf(string key, KeyRead read) =>
        new(key, read.Revision, Bytes.ToValue(read.Value, read.ContentType), read.ExpiresAt);
}
