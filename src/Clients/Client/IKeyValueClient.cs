using System.Text.Json;

namespace OrleansKv.Client;

/// <summary>A client of the store, over HTTP or Orleans. It is thread-safe: use one for the whole program.</summary>
/// <remarks>
/// <para>
/// These calls return results. The extension methods of <see cref="TypedCalls"/>,
/// <see cref="PlainCalls"/> and <see cref="UpdateCalls"/> are shorter, and throw a
/// <see cref="KeyValueException"/> unless they succeed.
/// </para>
/// <para>
/// Every call is retried by the rules of <see cref="RetryPolicy"/>, until its deadline. A canceled call throws an
/// <see cref="OperationCanceledException"/>; a change may then have taken effect. Text that is not a valid key, or
/// an option that cannot be sent, is an <see cref="ArgumentException"/>. A request that a node rejects as malformed,
/// or over a limit of that node, is a <see cref="RequestRefusedException"/>.
/// </para>
/// </remarks>
public interface IKeyValueClient
{
    /// <summary>The serializer options for typed calls that are not given a JsonTypeInfo.</summary>
    JsonSerializerOptions Json { get; }

    /// <summary>Reads a key. The read is linearizable unless the options say otherwise.</summary>
    Task<ReadResult> TryGetAsync(
        string key, ReadOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Stores a value. Committed means that it is on the disks of a majority.</summary>
    Task<WriteResult> TrySetAsync(
        string key, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes a key. If it does not exist, the result is ConditionFailed with a null revision.</summary>
    /// <remarks>The revision of a committed delete is 0 over HTTP, which does not carry it.</remarks>
    Task<WriteResult> TryDeleteAsync(
        string key, WriteOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds to the integer stored in a key, which keeps its time to live. A missing key counts as 0. The new value is
    /// in the Number of the committed result.
    /// </summary>
    Task<WriteResult> TryIncrementAsync(
        string key, long by = 1, WriteOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sets a key's time to live without sending its value; null removes the expiry. If the key does not exist, the
    /// result is ConditionFailed with a null revision.
    /// </summary>
    Task<WriteResult> TryTouchAsync(
        string key, TimeSpan? timeToLive, WriteOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Stores a value under the next key of a sequence. The Number of the committed result is its position, from which
    /// <see cref="SequenceKeys.KeyAt"/> makes the key; its Revision is 0.
    /// </summary>
    /// <param name="prefix">What the keys of the sequence begin with, such as "jobs/".</param>
    /// <param name="options">
    /// The options of the write. They must have no condition, because the key is always new.
    /// </param>
    Task<WriteResult> TryPushAsync(
        string prefix, Value value, WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(TryPushAsync)}.");

    /// <summary>
    /// Claims the next due job of a queue. No other worker gets the job until its lease ends; then it is delivered
    /// again, unless it was acknowledged. The client's retries never claim a second job.
    /// </summary>
    /// <param name="queue">The prefix that the jobs were pushed to, such as "jobs/".</param>
    /// <returns>Null if no job was due within <see cref="ClaimOptions.Wait"/>.</returns>
    /// <exception cref="KeyValueException">
    /// The claim failed, or its outcome is unknown. A job that it may have claimed is delivered again after its lease.
    /// </exception>
    Task<ClaimedJob?> ClaimAsync(
        string queue, ClaimOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ClaimAsync)}.");

    /// <summary>Acknowledges that a claimed job is done, which deletes it. It is safe to call this again.</summary>
    /// <param name="receipt">The <see cref="ClaimedJob.Receipt"/> of the claim.</param>
    /// <returns>False if the receipt is stale, as when the job has been claimed again. Nothing was changed.</returns>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    Task<bool> AckAsync(string receipt, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(AckAsync)}.");

    /// <summary>
    /// Releases a claimed job that has failed. It is due again after the delay, or becomes a dead letter immediately if
    /// this was its last attempt.
    /// </summary>
    /// <inheritdoc cref="AckAsync" path="/*[not(self::summary)]"/>
    Task<bool> NackAsync(string receipt, TimeSpan delay = default, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(NackAsync)}.");

    /// <summary>Makes a job's lease last at least this long from now. The receipt stays the same.</summary>
    /// <inheritdoc cref="AckAsync" path="/*[not(self::summary)]"/>
    Task<bool> ExtendAsync(string receipt, TimeSpan lease, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ExtendAsync)}.");

    /// <summary>Counts a queue's jobs in each state. The time that this takes grows with their number.</summary>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    Task<QueueStatus> GetQueueStatusAsync(string queue, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetQueueStatusAsync)}.");

    /// <summary>Lists a queue's dead letters, oldest first. Pages are fetched during the enumeration.</summary>
    /// <exception cref="StoreUnavailableException">No node answered a page in time.</exception>
    IAsyncEnumerable<DeadLetter> ListDeadLettersAsync(string queue, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(ListDeadLettersAsync)}.");

    /// <summary>Makes a dead letter due again. Its attempts start again at 1.</summary>
    /// <param name="id">The <see cref="DeadLetter.Id"/> from the list.</param>
    /// <returns>False if the queue has no such dead letter.</returns>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    Task<bool> RetryDeadLetterAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(RetryDeadLetterAsync)}.");

    /// <summary>Deletes a dead letter.</summary>
    /// <inheritdoc cref="RetryDeadLetterAsync" path="/*[not(self::summary)]"/>
    Task<bool> DeleteDeadLetterAsync(string queue, string id, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(DeleteDeadLetterAsync)}.");

    /// <summary>
    /// Deletes every key atomically. The client's retries never delete keys that were written after the clear took
    /// effect.
    /// </summary>
    Task<WriteResult> TryClearAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends several operations in one request, each with its own result, in order. Not atomic: some may take effect
    /// while others do not.
    /// </summary>
    /// <param name="operations">The operations to run, at most 1,000.</param>
    /// <param name="deadline">
    /// The time limit for the whole batch, or null for <see cref="RetryPolicy.Deadline"/>.
    /// </param>
    /// <exception cref="ArgumentException">An operation is invalid; nothing was sent.</exception>
    Task<IReadOnlyList<BatchResult>> BatchAsync(
        IReadOnlyList<BatchOperation> operations, TimeSpan? deadline = null,
        CancellationToken cancellationToken = default);

    /// <summary>
    /// Checks the transaction's comparisons and runs its Then or its Else operations, all in one atomic step. The
    /// methods of <see cref="TransactionCalls"/> are built on this one.
    /// </summary>
    /// <exception cref="ArgumentException">The transaction is invalid; the message says why.</exception>
    /// <exception cref="RequestRefusedException">A node rejected it, for example because it is too long.</exception>
    /// <exception cref="NotSupportedException">A custom client does not implement this method.</exception>
    Task<TransactionResult> TryTransactAsync(Transaction transaction, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} has no transactions: implement TryTransactAsync.");

    /// <summary>
    /// Lists keys in byte order. Each is read linearizably; for all at one instant, list a <see cref="KeyRange"/> with
    /// <see cref="Consistency.Snapshot"/>. Pages are fetched during the enumeration; each has the deadline of one
    /// operation.
    /// </summary>
    /// <param name="prefix">The prefix of the keys to list; empty: all.</param>
    /// <param name="values">Whether the entries include their values. If not, reading one throws.</param>
    /// <exception cref="ArgumentException">No key can begin with the prefix; thrown by the call itself.</exception>
    /// <exception cref="StoreUnavailableException">No node answered a page in time.</exception>
    IAsyncEnumerable<KeyEntry> ListAsync(
        string prefix = "", bool values = false, CancellationToken cancellationToken = default);

    /// <summary>Reads one page of a key range. The methods of <see cref="RangeCalls"/> do the paging for you.</summary>
    /// <param name="values">Whether the entries include their values. If not, reading one throws.</param>
    /// <exception cref="ArgumentException">The query is not valid.</exception>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    Task<EntryPage> ListPageAsync(
        ListQuery query, bool values = false, CancellationToken cancellationToken = default) =>
        Detached.RunAsync(() => RangeCalls.FilterAsync(this, query, values, cancellationToken));

    /// <summary>
    /// Reads a key's retained revisions linearizably, newest first. A key without a history policy has only its current
    /// revision. Use <see cref="KeyHistory.Find"/> to look up one revision.
    /// </summary>
    /// <exception cref="NotSupportedException">A custom client does not implement this method.</exception>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    Task<KeyHistory> GetHistoryAsync(string key, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} does not implement {nameof(GetHistoryAsync)}.");

    /// <summary>
    /// Streams the changes of keys with a prefix from now on, until canceled. If its node fails, the watch resumes at
    /// another node after the last event. A key's events arrive in revision order, at least once. Intermediate
    /// revisions may be skipped, but never the latest; set <see cref="WatchOptions.History"/> to get them all.
    /// </summary>
    /// <param name="prefix">The prefix of the keys to watch; empty: all.</param>
    /// <exception cref="ArgumentException">
    /// No key can begin with the prefix, or the token is malformed; thrown by the call itself.
    /// </exception>
    IAsyncEnumerable<StoreEvent> WatchAsync(
        string prefix = "", WatchOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>The status of the cluster as known to the node that answers.</summary>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    Task<ClusterStatus> GetStatusAsync(CancellationToken cancellationToken = default);
}
