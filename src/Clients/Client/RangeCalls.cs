using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Lists, counts and takes the keys of a range.</summary>
/// <remarks>
/// A range that is not valid is an <see cref="ArgumentException"/>. Each page has the deadline of one operation, after
/// which a <see cref="StoreUnavailableException"/> is thrown.
/// </remarks>
public static class RangeCalls
{
    /// <summary>
    /// Lists the keys of a range. Each is read linearizably, or all at one instant if the range has
    /// <see cref="Consistency.Snapshot"/>. Pages are fetched during the enumeration.
    /// </summary>
    /// <param name="values">Whether the entries include their values. If not, reading one throws.</param>
    /// <param name="limit">The maximum number of keys, or null for all. The store reads no more than that.</param>
    public static IAsyncEnumerable<KeyEntry> ListRangeAsync(
        this IKeyValueClient client, KeyRange range, bool values = false, int? limit = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(limit ?? 1, 1, nameof(limit));
        return EntriesAsync(client, QueryOf(client, range), values, limit ?? long.MaxValue, cancellationToken);
    }

    /// <inheritdoc cref="ListRangeAsync(IKeyValueClient, KeyRange, bool, int?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means values
    public static IAsyncEnumerable<KeyEntry> ListRangeAsync(
        this IKeyValueClient client, KeyRange range, CancellationToken cancellationToken) =>
        ListRangeAsync(client, range, values: false, limit: null, cancellationToken);

    /// <summary>
    /// Counts the keys of a range without reading their values. A key that is created or deleted meanwhile, or has just
    /// expired, may or may not be counted. The same holds for a key whose put had an unknown outcome. For the exact
    /// number at one instant, give the range <see cref="Consistency.Snapshot"/>.
    /// </summary>
    public static async Task<long> CountAsync(
        this IKeyValueClient client, KeyRange range, CancellationToken cancellationToken = default)
    {
        var query = QueryOf(client, range) with { Mode = ListMode.Count, Limit = Limits.PageKeys };
        for (var count = 0L; ;)
        {
            var page = await client.ListPageAsync(query, values: false, cancellationToken).ConfigureAwait(false);
            count += page.Count;
            if (page.Cursor is null) return count;
            query = query with { After = page.Cursor };
        }
    }

    /// <summary>
    /// Deletes the first key of a range and returns its entry. No two callers get the same entry. Concurrent callers
    /// are given different keys, so they may finish out of order.
    /// </summary>
    /// <param name="range">The keys of the queue. The range must have a prefix, or both bounds.</param>
    /// <returns>Null if the range is empty.</returns>
    /// <exception cref="TakeUnknownException">
    /// The entry may have been deleted. The exception contains the entry, so that it is not lost.
    /// </exception>
    public static async Task<KeyEntry?> TakeAsync(
        this IKeyValueClient client, KeyRange range, CancellationToken cancellationToken = default)
    {
        var query = (QueryOf(client, range) with { Mode = ListMode.Next }).Checked();
        if (range.Prefix == "" && (string.IsNullOrEmpty(range.From) || range.To is null))
            throw new ArgumentException(
                "A take from this range could delete any key: give it the Prefix of a queue, or both From and To.",
                nameof(range));
        while (true)
        {
            var page = await client.ListPageAsync(query, values: true, cancellationToken).ConfigureAwait(false);
            if (page.Entries is not [var entry, ..])
            {
                if (page.Cursor is null) return null;
                query = query with { After = page.Cursor };
                continue;
            }
            var atRevision = WriteOptions.IfRevision(entry.Revision);
            var result = await client.TryDeleteAsync(entry.Key, atRevision, cancellationToken).ConfigureAwait(false);
            if (result is WriteResult.ConditionFailed or WriteResult.Unknown { RetryFailedCondition: true }) continue;
            if (result is WriteResult.Unknown unknown) throw new TakeUnknownException(entry, unknown.Reason);
            result.OrThrow(entry.Key);
            return entry;
        }
    }

    internal static async IAsyncEnumerable<KeyEntry> EntriesAsync(
        IKeyValueClient client, ListQuery query, bool values, long limit,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        do
        {
            query = query with { Limit = (int)Math.Min(limit, Limits.PageKeys) };
            var page = await client.ListPageAsync(query, values, cancellationToken).ConfigureAwait(false);
            foreach (var entry in page.Entries) yield return entry;
            (query, limit) = (query with { After = page.Cursor }, limit - page.Entries.Count);
        }
        while (query.After is not null && limit > 0);
    }

    /// <summary>
    /// Builds a page by listing the whole prefix and filtering it, for clients without range queries.
    /// </summary>
    internal static async Task<EntryPage> FilterAsync(
        IKeyValueClient client, ListQuery query, bool values, CancellationToken cancellationToken)
    {
        if (query.IsSnapshot) throw new NotSupportedException($"{client.GetType().Name} has no snapshot listings.");
        var all = client.ListAsync(query.Checked().Prefix, values, cancellationToken)
            .Where(entry => query.Includes(entry.Key));
        if (query.Mode == ListMode.Count)
            return new([], null, await all.LongCountAsync(cancellationToken).ConfigureAwait(false));
        var limit = query.Mode == ListMode.Next ? 1 : query.Limit;
        var entries = await (query.Descending ? all.Reverse() : all).Take(limit).ToListAsync(cancellationToken)
            .ConfigureAwait(false);
        return new(entries, entries.Count == limit ? entries[^1].Key : null, entries.Count);
    }

    private static ListQuery QueryOf(IKeyValueClient client, KeyRange range)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(range);
        return ListQuery.Of(range, 1).Checked();
    }
}

/// <summary>
/// Thrown when it is unknown whether TakeAsync deleted its entry. If it did not, another worker will get the entry too.
/// </summary>
public sealed class TakeUnknownException : KeyValueException
{
    /// <summary>Creates the exception for an entry that may have been deleted.</summary>
    /// <param name="reason">Why the outcome of the delete is unknown.</param>
    public TakeUnknownException(KeyEntry entry, string reason)
        : base($"The key {entry.Key} may or may not have been taken: {reason}") => Data[nameof(Entry)] = new object?[]
        {
            entry.Key, entry.Revision, entry.ValueOrNull?.Bytes.ToArray(), entry.ValueOrNull?.ContentType,
            entry.ExpiresAt,
        };

    /// <summary>The entry as it was before the delete.</summary>
    public KeyEntry Entry =>
        Data[nameof(Entry)] is object?[] and [string key, long revision, var bytes, var type, var end]
            ? new(key, revision, bytes is byte[] value ? new(value, (string)type!) : null, (DateTimeOffset?)end)
            : throw new InvalidOperationException("The entry was removed from the Data of this exception.");
}
