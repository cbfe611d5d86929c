using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>Atomic reads and changes of up to 1,000 keys.</summary>
public static class TransactionCalls
{
    /// <summary>
    /// How many times an update is tried before it gives up. Each conflict means that another writer succeeded, so the
    /// system as a whole makes progress.
    /// </summary>
    private const int Rounds = 100;

    /// <summary>
    /// The maximum pause after each successive conflict, as a multiple of the failed attempt's duration. Without
    /// pauses, contended keys would be kept busy by failing comparisons. The factors shrink again to favor a client
    /// that has lost often.
    /// </summary>
    private static readonly int[] Pauses = [4, 16, 32, 16, 8];

    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>How many milliseconds an update queues behind others on the same keys before it runs anyway.</summary>
    private const int Patience = 5000;

    /// <summary>
    /// For each client, the queues of updates on contended keys. After a conflict, the client's updates of those keys
    /// run one at a time, because they could otherwise starve each other. Updates of other keys never wait here.
    /// </summary>
    private static readonly ConditionalWeakTable<IKeyValueClient, Turns<string>> Contended = [];

#pragma warning disable RS0030 // a pause against other processes, which no test has to repeat
    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly Random Jitter = Random.Shared;
#pragma warning restore RS0030

    /// <summary>
    /// Runs a transaction like <see cref="IKeyValueClient.TryTransactAsync"/>, but throws unless it commits.
    /// </summary>
    /// <returns>The result. Its Succeeded is true if the Then branch ran, and false if the Else branch did.</returns>
    /// <exception cref="KeyValueException">
    /// An operation failed, the transaction did not commit, or its outcome is unknown.
    /// </exception>
    public static async Task<TransactionResult> TransactAsync(
        this IKeyValueClient client, Transaction transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var result = await client.TryTransactAsync(transaction, cancellationToken).ConfigureAwait(false);
        result.Outcome.OrThrow(result.Refused?.Key ?? "these keys");
        return result;
    }

    /// <summary>Reads several keys as a consistent snapshot, which never shows only part of a transaction.</summary>
    /// <returns>The entries in the order of the keys, with null for each missing key.</returns>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    public static Task<IReadOnlyList<KeyEntry?>> GetManyAsync(
        this IKeyValueClient client, IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        GetManyAsync(client, keys, options: null, cancellationToken);

    /// <inheritdoc cref="GetManyAsync(IKeyValueClient, IEnumerable{string}, CancellationToken)"/>
    /// <param name="options">
    /// The consistency, and the deadline of each request. Settled first sends a settled read for each key. A snapshot
    /// cannot be Local. Name the type: a bare new() binds to the cancellation token.
    /// </param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static async Task<IReadOnlyList<KeyEntry?>> GetManyAsync(
        this IKeyValueClient client, IEnumerable<string> keys, ReadOptions? options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var (gets, given) = (GetsOf(keys), options.Checked());
        if (given.Consistency == Consistency.Local)
            throw new ArgumentException(
                "A snapshot of several keys is always linearizable: omit Consistency.Local.", nameof(options));
        if (given.Consistency == Consistency.Settled)
            await Parallel.ForEachAsync(
                gets.Distinct(),
                new ParallelOptions
                {
                    MaxDegreeOfParallelism = BatchSchedule.Concurrent,
                    CancellationToken = cancellationToken,
                },
                async (get, stop) => (await client.TryGetAsync(get.Key, given, stop).ConfigureAwait(false)).OrThrow())
                .ConfigureAwait(false);
        var snapshot = new Transaction { Deadline = given.Deadline }.Then(gets);
        var read = await client.TryTransactAsync(snapshot, cancellationToken).ConfigureAwait(false);
        return read.Outcome is WriteResult.Committed
            ? EntriesOf(gets, read)
            : throw new StoreUnavailableException(ResultTable.Describe(read.Outcome).Reason);
    }

    /// <summary>
    /// Reads values of one type as a consistent snapshot, which never shows only part of a transaction.
    /// </summary>
    /// <returns>The entries in the order of the keys, with null for each missing key.</returns>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    /// <exception cref="System.Text.Json.JsonException">A value is not JSON of this type.</exception>
    public static Task<IReadOnlyList<Entry<T>?>> GetManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        GetManyAsync(client, keys, TypedCalls.InfoOf<T>(client), cancellationToken);

    /// <summary>
    /// Reads values of one type as a consistent snapshot, which never shows only part of a transaction.
    /// </summary>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static Task<IReadOnlyList<Entry<T>?>> GetManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        GetManyAsync(client, keys, type, options: null, cancellationToken);

    /// <inheritdoc cref="GetManyAsync(IKeyValueClient, IEnumerable{string}, ReadOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static Task<IReadOnlyList<Entry<T>?>> GetManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, ReadOptions? options,
        CancellationToken cancellationToken = default) =>
        GetManyAsync(client, keys, TypedCalls.InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="GetManyAsync(IKeyValueClient, IEnumerable{string}, ReadOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static async Task<IReadOnlyList<Entry<T>?>> GetManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, JsonTypeInfo<T> type, ReadOptions? options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(type);
        var entries = await GetManyAsync(client, keys, options, cancellationToken).ConfigureAwait(false);
        return [.. entries.Select(found => found is null
            ? null
            : new Entry<T>(TypedCalls.Decode(found.Key, found.Value, type), found.Revision, found.ExpiresAt))];
    }

    /// <summary>
    /// Reads keys, lets the function compute changes, and commits them if none of the keys has changed meanwhile.
    /// Otherwise it calls the function again with the new values. A client queues its own conflicting updates, so share
    /// one client. A key that was read keeps its expiry, unless the function gives it a time to live.
    /// </summary>
    /// <param name="keys">The keys that the function may read. It may also write others.</param>
    /// <param name="update">
    /// Computes the changes. May be called several times, so it must not have side effects. If it throws, nothing is
    /// written.
    /// </param>
    /// <exception cref="ConditionFailedException">The update conflicted with other changes 100 times.</exception>
    /// <exception cref="OutcomeUnknownException">The changes may have been committed, or may still be.</exception>
    public static Task UpdateManyAsync(
        this IKeyValueClient client, IEnumerable<string> keys, Action<TransactionDraft> update,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return UpdateManyAsync(client, keys, Compute, cancellationToken);

        bool Compute(TransactionDraft draft)
        {
            update(draft);
            return true;
        }
    }

    /// <summary>
    /// Reads keys, lets the function compute changes and a result, and commits the changes atomically. After a
    /// conflict, it calls the function again. A key that was read keeps its expiry, unless the function gives it a
    /// time to live.
    /// </summary>
    /// <param name="update">
    /// Computes the changes. It must be synchronous: a write after an await would miss the commit.
    /// </param>
    /// <returns>What the function returned in the round that committed.</returns>
    public static Task<T> UpdateManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, Func<TransactionDraft, T> update,
        CancellationToken cancellationToken = default)
    {
        var caller = new CallerScheduler(UpdateCalls.DeadlineOf(client));
        return caller.AllowBlocking(RunRoundsAsync(client, keys, update, caller, cancellationToken), cancellationToken);
    }

    private static async Task<T> RunRoundsAsync<T>(
        IKeyValueClient client, IEnumerable<string> keys, Func<TransactionDraft, T> update, CallerScheduler caller,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(update);
        if (CheckedJson.IsTask(typeof(T)))
            throw new ArgumentException("The function must not be asynchronous: await beforehand.", nameof(update));
        string[] names = [.. GetsOf(keys).Select(get => get.Key).Distinct()];
        var turns = Contended.GetValue(client, _ => new(1, Time));
        if (!turns.IsAnyNamed(names) && await TryAsync(await ReadAsync().ConfigureAwait(false)).ConfigureAwait(false)
            is (true, var first))
            return first;
        using var turn = turns.Enter(names, Patience);
        await turn.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        IReadOnlyList<KeyEntry?> before = [];
        for (var round = 0; ; round++)
        {
            var began = Time.GetTimestamp();
            var entries = await ReadAsync().ConfigureAwait(false);
            if (round == Rounds) throw Conflict(names, before, entries);
            if (await TryAsync(entries).ConfigureAwait(false) is (true, var computed)) return computed;
            before = entries;
            await Task.Delay(Pause(round, Time.GetElapsedTime(began)), Time, cancellationToken).ConfigureAwait(false);
        }

        Task<IReadOnlyList<KeyEntry?>> ReadAsync() => GetManyAsync(client, names, cancellationToken);

        async Task<(bool HasCommitted, T Computed)> TryAsync(IReadOnlyList<KeyEntry?> entries)
        {
            var draft = new TransactionDraft(client, names.Zip(entries).ToDictionary());
            var (computed, transaction) = await caller
                .InvokeAsync(() => (update(draft), draft.End()), cancellationToken).ConfigureAwait(false);
            if (transaction is null) return (true, computed);
            var result = await client.TryTransactAsync(transaction, cancellationToken).ConfigureAwait(false);
            UpdateCalls.WithAdvice(result.Outcome).OrThrow(result.Refused?.Key ?? "these keys");
            return (result.Succeeded, computed);
        }
    }

    /// <summary>Returns a random pause after a conflict.</summary>
    /// <param name="took">The duration of the failed attempt, which grows with the number of competing clients.</param>
    private static TimeSpan Pause(int round, TimeSpan took)
    {
        var longest = Math.Min((took * Pauses[Math.Min(round, Pauses.Length - 1)]).Ticks, LongestPause.Ticks);
        return TimeSpan.FromTicks(Jitter.NextInt64(longest + 1));
    }

    private static ConditionFailedException Conflict(
        string[] keys, IReadOnlyList<KeyEntry?> before, IReadOnlyList<KeyEntry?> now)
    {
        var changed = Enumerable.Range(0, keys.Length).FirstOrDefault(i => now[i]?.Revision != before[i]?.Revision);
        return new(keys[changed], now[changed]?.Revision);
    }

    private static BatchOperation.Get[] GetsOf(IEnumerable<string> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        BatchOperation.Get[] gets = [.. keys.Select(key => new BatchOperation.Get(Key.Existing(key).Text))];
        return gets.Distinct().Count() is > Limits.LargeTransactionKeys and var count
            ? throw new ArgumentException(
                $"At most {Limits.LargeTransactionKeys} keys can be read at one instant, and these are {count}. "
                + "BatchAsync reads more, each by itself.", nameof(keys))
            : gets;
    }

    private static KeyEntry?[] EntriesOf(BatchOperation.Get[] gets, TransactionResult read) =>
    [
        .. gets.Zip(read.Results, (get, result) => ((BatchResult.Read)result).Result.OrThrow() is { } found
            ? new KeyEntry(get.Key, found.Revision, found.Value, found.ExpiresAt)
            : null),
    ];
}
