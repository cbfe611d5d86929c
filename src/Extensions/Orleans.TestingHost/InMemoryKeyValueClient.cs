using System.Text.Json;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client;
using OrleansKv.Embedded;
using OrleansKv.Engine;
using OrleansKv.TestingHost.Nodes;

namespace OrleansKv.TestingHost;

/// <summary>
/// A client with its own store in memory, for unit tests. The store is one real node without a silo, port or folder, so
/// revisions, expiry, transactions, watches and locks work as in production. Disposing the client discards the data.
/// </summary>
/// <remarks>To inject faults or advance the time, use <see cref="OrleansKvTestCluster"/>.</remarks>
public sealed class InMemoryKeyValueClient : IKeyValueClient, IAsyncDisposable, IDisposable
{
    private readonly MemoryNode _node;

    private InMemoryKeyValueClient(MemoryNode node, JsonSerializerOptions json, ILogger log)
    {
        _node = node;
        Json = json;
#pragma warning disable RS0030 // jitter of retries, which no test has to repeat
        Local = new LocalClient(node, application: null, log, Waits.Time, Random.Shared);
#pragma warning restore RS0030
    }

    /// <inheritdoc/>
    public JsonSerializerOptions Json { get; }

    private IKeyValueClient Local
    {
        get
        {
            ObjectDisposedException.ThrowIf(_node.IsClosed, this);
            return field;
        }
    }

    /// <summary>Starts an empty store, and returns its client.</summary>
    /// <param name="json">The application's options for typed calls; null: the web defaults, as in any client.</param>
    /// <param name="logs">Receives the logs of the node; null turns logging off.</param>
    public static Task<InMemoryKeyValueClient> StartAsync(
        JsonSerializerOptions? json = null, ILoggerFactory? logs = null) => Task.Run(async () =>
    {
        // On the thread pool, because the node must not run in the synchronization context of a test framework.
        logs ??= NullLoggerFactory.Instance;
        var node = new MemoryNode(logs);
        try
        {
            await node.StartAsync();
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
        return new InMemoryKeyValueClient(
            node, json ?? new(JsonSerializerOptions.Web), logs.CreateLogger<InMemoryKeyValueClient>());
    });

    /// <inheritdoc/>
    public Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.TryGetAsync(key, options, cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TrySetAsync(
        string key, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.TrySetAsync(key, value, options, cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryDeleteAsync(
        string key, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.TryDeleteAsync(key, options, cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryIncrementAsync(
        string key, long by = 1, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.TryIncrementAsync(key, by, options, cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryTouchAsync(
        string key, TimeSpan? timeToLive, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Local.TryTouchAsync(key, timeToLive, options, cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryPushAsync(
        string prefix, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.TryPushAsync(prefix, value, options, cancellationToken);

    /// <inheritdoc/>
    public Task<ClaimedJob?> ClaimAsync(
        string queue, ClaimOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.ClaimAsync(queue, options, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> AckAsync(string receipt, CancellationToken cancellationToken = default) =>
        Local.AckAsync(receipt, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> NackAsync(
        string receipt, TimeSpan delay = default, CancellationToken cancellationToken = default) =>
        Local.NackAsync(receipt, delay, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> ExtendAsync(string receipt, TimeSpan lease, CancellationToken cancellationToken = default) =>
        Local.ExtendAsync(receipt, lease, cancellationToken);

    /// <inheritdoc/>
    public Task<QueueStatus> GetQueueStatusAsync(string queue, CancellationToken cancellationToken = default) =>
        Local.GetQueueStatusAsync(queue, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<DeadLetter> ListDeadLettersAsync(
        string queue, CancellationToken cancellationToken = default) =>
        Local.ListDeadLettersAsync(queue, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> RetryDeadLetterAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        Local.RetryDeadLetterAsync(queue, id, cancellationToken);

    /// <inheritdoc/>
    public Task<bool> DeleteDeadLetterAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        Local.DeleteDeadLetterAsync(queue, id, cancellationToken);

    /// <inheritdoc/>
    public Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_node.IsClosed, this);
        var caller = new Caller(Grant.Everything("the test"), FrontEndRules.Default);
        return Task.Run(
            async () => (await _node.Engine.ClearAsync(caller, 0, cancellationToken)).OrThrow().ToResult(),
            cancellationToken);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default) =>
        Local.BatchAsync(operations, deadline, cancellationToken);

    /// <inheritdoc/>
    public Task<TransactionResult> TryTransactAsync(
        Transaction transaction, CancellationToken cancellationToken = default) =>
        Local.TryTransactAsync(transaction, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<KeyEntry> ListAsync(
        string prefix = "", bool values = false, CancellationToken cancellationToken = default) =>
        Local.ListAsync(prefix, values, cancellationToken);

    /// <inheritdoc/>
    public Task<EntryPage> ListPageAsync(
        ListQuery query, bool values = false, CancellationToken cancellationToken = default) =>
        Local.ListPageAsync(query, values, cancellationToken);

    /// <inheritdoc/>
    public Task<KeyHistory> GetHistoryAsync(string key, CancellationToken cancellationToken = default) =>
        Local.GetHistoryAsync(key, cancellationToken);

    /// <inheritdoc/>
    public IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null, CancellationToken cancellationToken = default) =>
        Local.WatchAsync(prefix, options, cancellationToken);

    /// <inheritdoc/>
    public Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default) =>
        Local.GetStatusAsync(cancellationToken);

    /// <summary>Stops the store, and discards its data. A watch that is still running ends with an exception.</summary>
    public ValueTask DisposeAsync() => new(Task.Run(() => _node.DisposeAsync().AsTask()));

    /// <inheritdoc cref="DisposeAsync"/>
#pragma warning disable RS0030 // for containers and fixtures that dispose synchronously
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();
#pragma warning restore RS0030
}
