using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>Reads and changes of up to 128 keys at one instant.</summary>
public static class TransactionCalls
{
    /// <summary>Rounds before an update gives up. Each was lost to another client, so the keys make progress.</summary>
    private const int Rounds = 1000;

    /// <summary>As <see cref="IKeyValueClient.TryTransactAsync"/>, but throws if neither list was run.</summary>
    /// <returns>Its Succeeded says which one.</returns>
    /// <exception cref="KeyValueException">
    /// An operation failed, it did not commit, or the outcome is unknown: as for one change.
    /// </exception>
    public static async Task<TransactionResult> TransactAsync(
        this IKeyValueClient client, Transaction transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var result = await client.TryTransactAsync(transaction, cancellationToken).ConfigureAwait(false);
        result.Outcome.OrThrow(result.Refused?.Key ?? "these keys");
        return result;
    }

    /// <summary>Reads keys at one instant: no transaction is seen in part.</summary>
    /// <returns>In the order of the keys; null for one that is absent.</returns>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    public static async Task<IReadOnlyList<KeyEntry?>> GetManyAsync(
        this IKeyValueClient client, IEnumerable<string> keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var gets = GetsOf(keys);
        var read = await client.TryTransactAsync(new Transaction().Then(gets), cancellationToken).ConfigureAwait(false);
        return read.Outcome is WriteResult.Committed
            ? EntriesOf(gets, read)
            : throw new StoreUnavailableException(OutcomeTable.Describe(read.Outcome).Reason);
    }

    /// <summary>Reads values of one type at one instant: no transaction is seen in part.</summary>
    /// <returns>In the order of the keys; null for one that is absent.</returns>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    /// <exception cref="System.Text.Json.JsonException">A value is not JSON of this type.</exception>
    public static Task<IReadOnlyList<Entry<T>?>> GetManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, CancellationToken cancellationToken = default) =>
        GetManyAsync(client, keys, TypedCalls.InfoOf<T>(client), cancellationToken);

    /// <summary>As the other overload, with a JsonTypeInfo.</summary>
    /// <param name="type">How the values are read; in place of the client's own options.</param>
    public static async Task<IReadOnlyList<Entry<T>?>> GetManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(type);
        var entries = await GetManyAsync(client, keys, cancellationToken).ConfigureAwait(false);
        return [.. entries.Select(found => found is null
            ? null
            : new Entry<T>(TypedCalls.Decode(found.Key, found.Value!, type), found.Revision, found.ExpiresAt))];
    }

    /// <summary>
    /// Reads keys, lets the function compute changes, and commits them if none of the keys has changed meanwhile.
    /// Otherwise it calls the function again with the new values.
    /// </summary>
    /// <param name="keys">Those that the function may read. It may also write others.</param>
    /// <param name="update">
    /// May be called several times, so it must not have side effects. If it throws, nothing is written.
    /// </param>
    /// <exception cref="ConditionFailedException">A thousand rounds were lost to other changes.</exception>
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

    /// <summary>As the other overload, for a function with a result.</summary>
    /// <param name="update">It must not be asynchronous: what it writes after an await would come too late.</param>
    /// <returns>What the function returned in the round that committed.</returns>
    public static async Task<T> UpdateManyAsync<T>(
        this IKeyValueClient client, IEnumerable<string> keys, Func<TransactionDraft, T> update,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        if (typeof(T).IsAssignableTo(typeof(Task)))
            throw new ArgumentException("The function must not be asynchronous: await beforehand.", nameof(update));
        BatchOperation.Get[] gets = [.. GetsOf(keys).Distinct()];
        var entries = await GetManyAsync(client, gets.Select(get => get.Key), cancellationToken).ConfigureAwait(false);
        for (var round = 1; ; round++)
        {
            var draft = new TransactionDraft(client, gets.Zip(entries).ToDictionary(k => k.First.Key, k => k.Second));
            var computed = update(draft);
            if (draft.End() is not { } transaction) return computed;
            // A conflict returns the new values, which saves the next round its read.
            var result = await TransactAsync(client, transaction.Else(gets), cancellationToken).ConfigureAwait(false);
            if (result.Succeeded) return computed;
            var before = entries;
            entries = EntriesOf(gets, result);
            if (round < Rounds) continue;
            var changed = Enumerable.Range(0, gets.Length).First(i => entries[i]?.Revision != before[i]?.Revision);
            throw new ConditionFailedException(gets[changed].Key, entries[changed]?.Revision);
        }
    }

    private static BatchOperation.Get[] GetsOf(IEnumerable<string> keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        BatchOperation.Get[] gets = [.. keys.Select(key => new BatchOperation.Get(Key.Existing(key).Text))];
        return gets.Distinct().Count() is > Limits.TransactionKeys and var count
            ? throw new ArgumentException(
                $"At most {Limits.TransactionKeys} keys can be read at one instant, and these are {count}. BatchAsync "
                + "reads more, each by itself.", nameof(keys))
            : gets;
    }

    private static KeyEntry?[] EntriesOf(BatchOperation.Get[] gets, TransactionResult read) =>
    [
        .. gets.Zip(read.Results, (get, result) => ((BatchResult.Read)result).Result.OrThrow() is { } found
            ? new KeyEntry(get.Key, found.Revision, found.Value, found.ExpiresAt)
            : null),
    ];
}
