using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client.Retrying;

namespace OrleansKv.Client;

/// <summary>
/// The client over HTTP, for any process that reaches the nodes. Thread-safe: use one for the whole program. It
/// opens connections when it needs them, and closes them when it is disposed.
/// </summary>
/// <inheritdoc cref="IKeyValueClient"/>
public sealed class HttpKeyValueClient : IKeyValueClient, IChangeClient, IFolderClient, IQueueClient, IDisposable
{
    private readonly RoutingKeys _routingKeys = new();
    private readonly NodePool _pool;
    private readonly OrleansKvHttpOptions _options;

    /// <summary>Creates a client. It does not connect until the first call.</summary>
    /// <param name="options">The node addresses and other options. Do not modify them after this call.</param>
    /// <param name="logger">The logger, or null to log nothing.</param>
    /// <param name="time">The clock of deadlines and retries, which must keep running; null: the system's.</param>
    /// <exception cref="ArgumentException">The options are not valid; the message says why.</exception>
    public HttpKeyValueClient(
        OrleansKvHttpOptions options, ILogger<HttpKeyValueClient>? logger = null, TimeProvider? time = null)
#pragma warning disable RS0030 // jitter of retries; tests use the constructor below
        : this(options, (ILogger?)logger, time, Random.Shared)
#pragma warning restore RS0030
    {
    }

    /// <summary>Creates a client from a connection string. It does not connect until the first call.</summary>
    /// <param name="connectionString">
    /// The addresses of the nodes and any further settings, as in "https://a:3000,https://b:3000;CaFile=ca.crt".
    /// </param>
    /// <param name="logger">The logger, or null to log nothing.</param>
    /// <exception cref="ArgumentException">The connection string is not valid; the message says why.</exception>
    [OverloadResolutionPriority(-1)] // new() means options
    public HttpKeyValueClient(string connectionString, ILogger<HttpKeyValueClient>? logger = null)
        : this(OptionsOf(connectionString), logger)
    {
    }

    internal HttpKeyValueClient(
        OrleansKvHttpOptions options, ILogger? logger, TimeProvider? time, Random random)
    {
        ArgumentNullException.ThrowIfNull(options);
        new OrleansKvHttpOptionsValidator().ThrowUnlessValid(options, nameof(options));
        _options = options;
#pragma warning disable RS0030 // the default for a caller without a clock of its own
        _pool = new(options, logger ?? NullLogger.Instance, time ?? TimeProvider.System, random);
#pragma warning restore RS0030
    }

    /// <inheritdoc/>
    public JsonSerializerOptions Json => _options.Json;

    internal KnownNodes View => _pool.View;

    ILogger IChangeClient.Logger => _pool.Logger;

    TimeSpan? IChangeClient.Deadline => _options.Retry.Deadline;

    /// <inheritdoc/>
    public async Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default)
    {
        var given = options.Checked();
        var request = KeyRequests.Get(Key.Existing(key), raw: true, given.Consistency);
        return ReplyMap.Read(await SendAsync("get", request, given.Deadline, cancellationToken).ConfigureAwait(false));
    }

    /// <inheritdoc/>
    /// <exception cref="ArgumentException">
    /// The media type has characters that are not allowed in an HTTP header.
    /// </exception>
    public Task<WriteResult> TrySetAsync(
        string key, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new BatchOperation.Set(key, value, options), cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryDeleteAsync(
        string key, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new BatchOperation.Delete(key, options), cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryIncrementAsync(
        string key, long by = 1, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new BatchOperation.Increment(key, by, options), cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryTouchAsync(
        string key, TimeSpan? timeToLive, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        ChangeAsync(new BatchOperation.Touch(key, timeToLive, options), cancellationToken);

    /// <inheritdoc/>
    public async Task<WriteResult> TryPushAsync(
        string prefix, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default)
    {
        var prepared = SequenceCalls.Prepare(prefix, value, options);
        CheckMediaType(value);
        var sending =
            _pool.SendAsync("push", KeyRequests.Push(prepared), prepared.Deadline, cancellationToken, prepared.Key);
        return ReplyMap.Pushed(await sending.ConfigureAwait(false));
    }

    /// <inheritdoc/>
    public Task<ClaimedJob?> ClaimAsync(
        string queue, ClaimOptions? options = null, CancellationToken cancellationToken = default) =>
        QueueCalls.ClaimAsync(this, queue, options, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> AckAsync(string receipt, CancellationToken cancellationToken = default) =>
        QueueCalls.ChangeAsync(this, JobAction.Ack, receipt, default, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> NackAsync(
        string receipt, TimeSpan delay = default, CancellationToken cancellationToken = default) =>
        QueueCalls.ChangeAsync(this, JobAction.Nack, receipt, delay, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> ExtendAsync(string receipt, TimeSpan lease, CancellationToken cancellationToken = default) =>
        QueueCalls.ChangeAsync(this, JobAction.Extend, receipt, lease, cancellationToken);

    /// <inheritdoc/>
    public Task<QueueStatus> GetQueueStatusAsync(string queue, CancellationToken cancellationToken = default) =>
        QueueCalls.GetStatusAsync(this, queue, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<DeadLetter> ListDeadLettersAsync(
        string queue, CancellationToken cancellationToken = default) =>
        QueueCalls.ListDeadLettersAsync(this, queue, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> RetryDeadLetterAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        QueueCalls.ChangeDeadLetterAsync(this, JobAction.RetryDead, queue, id, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> DeleteDeadLetterAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        QueueCalls.ChangeDeadLetterAsync(this, JobAction.DeleteDead, queue, id, cancellationToken);

    /// <inheritdoc/>
    public async Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default) =>
        ReplyMap.Write(
            await SendAsync("clear", KeyRequests.Clear(), null, cancellationToken).ConfigureAwait(false),
            OperationTable.Delete);

    /// <inheritdoc/>
    public async Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default)
    {
        var prepared = PreparedOperation.Of(operations, deadline);
        if (prepared.Length == 0) return [];
        long? start = null;
        return await new BatchSender(SendPartAsync).ResultsAsync(prepared).ConfigureAwait(false);

        Task<RetryResult<KvReply>> SendPartAsync(KvRequest request)
        {
            var spent = start is { } first ? _pool.Time.GetElapsedTime(first) : TimeSpan.Zero;
            start ??= _pool.Time.GetTimestamp();
            var within = deadline ?? _options.Retry.Deadline;
            var left = within - spent;
            return left > RetryPolicy.ReserveOf(within)
                ? SendAsync("batch", request, left, cancellationToken)
                : Task.FromResult<RetryResult<KvReply>>(
                    new RetryResult<KvReply>.Unavailable(ClientBatch.TooLate, Unreached: false, OutOfTime: true));
        }
    }

    /// <inheritdoc/>
    public async Task<TransactionResult> TryTransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default)
    {
        var prepared = new PreparedTransaction(transaction);
        var sending = _pool.SendAsync(
            PreparedTransaction.Name, TransactionRequests.Request(prepared), prepared.Deadline, cancellationToken,
            _routingKeys.Choose(prepared));
        return prepared.ForCaller(TransactionRequests.Read(prepared, await sending.ConfigureAwait(false)), this);
    }

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyEntry> ListAsync(
        string prefix = "", bool values = false, CancellationToken cancellationToken = default) =>
        RangeCalls.EntriesAsync(this, new(Key.CheckPrefix(prefix), null, 1), values, long.MaxValue, cancellationToken);

    /// <inheritdoc/>
    public async Task<EntryPage> ListPageAsync(
        ListQuery query, bool values = false, CancellationToken cancellationToken = default)
    {
        OptionChecks.CheckPage(query, values);
        var request = KeyListing.Page(query.Checked(), values);
        return KeyListing.Read(
            query, ReplyMap.Body(await SendAsync("list", request, null, cancellationToken).ConfigureAwait(false)));
    }

    /// <inheritdoc/>
    public async Task<KeyHistory> GetHistoryAsync(string key, CancellationToken cancellationToken = default) =>
        HistoryRequests.Read(
            await SendAsync("history", HistoryRequests.Get(Key.Existing(key)), null, cancellationToken)
                .ConfigureAwait(false));

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null, CancellationToken cancellationToken = default) =>
        new HttpWatch(_pool, Key.CheckPrefix(prefix), options.Checked()).RunAsync(cancellationToken)
            .Narrowed(prefix, options);

    /// <inheritdoc/>
    public async Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default)
    {
        var request = new KvRequest(HttpMethod.Get, "/_/cluster") { IsUrgent = true };
        var body = ReplyMap.Body(await SendAsync("status", request, null, cancellationToken).ConfigureAwait(false));
        return JsonSerializer.Deserialize(body.Span, StatusJson.Default.ClusterStatus)!;
    }

    /// <summary>Closes the connections; operations in progress fail.</summary>
    public void Dispose() => _pool.Dispose();

    /// <summary>
    /// Checks that a majority answers, by reading the history policies, which every access token may read.
    /// </summary>
    /// <exception cref="KeyValueException">No majority answered in time, or the token is not valid.</exception>
    internal async Task ProbeMajorityAsync(TimeSpan deadline, CancellationToken cancellation)
    {
        var request = new KvRequest(HttpMethod.Get, "/_/history/policies");
        ReplyMap.Body(await SendAsync("get", request, deadline, cancellation).ConfigureAwait(false));
    }

    Task<WriteResult> IChangeClient.ChangeAsync(BatchOperation operation, CancellationToken cancellationToken) =>
        ChangeAsync(operation, cancellationToken);

    async Task<KeyRevision> IChangeClient.WithExactValueAsync(
        Key key, KeyRevision kept, CancellationToken cancellationToken)
    {
        if (!Reverts.IsAmbiguous(kept.Value)) return kept;
        var request = HistoryRequests.Get(key, kept.Revision, raw: true);
        var stored = ReplyMap.Body(await SendAsync("get", request, null, cancellationToken).ConfigureAwait(false));
        return kept with { Value = new(stored, Value.Json) };
    }

    /// <remarks>All pushes and claims of a queue go to one node, where they share transactions.</remarks>
    async Task<ClaimedJob?> IQueueClient.SendAsync(ClaimRequest request, CancellationToken cancellationToken)
    {
        var sending =
            _pool.SendAsync("claim", QueueRequests.Claim(request), null, cancellationToken, Key.From(request.Queue));
        return QueueRequests.ReadClaim(request.Queue, await sending.ConfigureAwait(false));
    }

    async Task<WriteResult> IQueueClient.SendAsync(JobChange change, CancellationToken cancellationToken)
    {
        var routingKey = change.Action == JobAction.Ack ? change.Job.Key : Key.From(change.Job.Queue);
        var sending = _pool.SendAsync(
            change.AsOperation().Name, QueueRequests.Change(change), null, cancellationToken, routingKey);
        return ReplyMap.Write(await sending.ConfigureAwait(false), OperationTable.Delete);
    }

    async Task<QueueStatus> IQueueClient.ReadStatusAsync(string queue, CancellationToken cancellationToken) =>
        QueueRequests.Read(
            await SendAsync("queue", QueueRequests.Status(queue), null, cancellationToken).ConfigureAwait(false),
            QueueJson.ReadStatus);

    async Task<DeadLetterPage> IQueueClient.ReadDeadLettersAsync(
        string queue, string? cursor, CancellationToken cancellationToken) =>
        QueueRequests.Read(
            await SendAsync("list", QueueRequests.DeadLetters(queue, cursor), null, cancellationToken)
                .ConfigureAwait(false),
            QueueJson.ReadDeadLetters);

    FolderPages IFolderClient.Folders => new HttpFolders((request, stop) => SendAsync("folder", request, null, stop));

    private static OrleansKvHttpOptions OptionsOf(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        var options = new OrleansKvHttpOptions();
        try
        {
            options.Connect(connectionString, "The connection string");
        }
        catch (InvalidOperationException e)
        {
            throw new ArgumentException(e.Message, nameof(connectionString), e);
        }
        new OrleansKvHttpOptionsValidator().ThrowUnlessValid(options, nameof(connectionString));
        return options;
    }

    private static void CheckMediaType(Value? value)
    {
        if (value?.ContentType is { } type && !KeyRequests.FitsHeader(type))
            throw new ArgumentException(
                "The media type must be printable ASCII, because it is sent in an HTTP header.", nameof(value));
    }

    private async Task<WriteResult> ChangeAsync(BatchOperation operation, CancellationToken cancellationToken)
    {
        var prepared = operation.Prepare();
        CheckMediaType(prepared.Change!.Value);
        var (row, request) = (prepared.Change.Operation, KeyRequests.Change(prepared));
        var sending = _pool.SendAsync(row.CallName, request, prepared.Deadline, cancellationToken, prepared.Key);
        return ReplyMap.Write(await sending.ConfigureAwait(false), row);
    }

    private Task<RetryResult<KvReply>> SendAsync(
        string name, KvRequest request, TimeSpan? deadline, CancellationToken cancellationToken) =>
        _pool.SendAsync(name, request, deadline, cancellationToken);
}
