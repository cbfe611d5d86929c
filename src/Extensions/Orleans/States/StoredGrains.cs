using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.Providers.States;

/// <summary>
/// Lists the grains of a type by scanning the key range of their states. A cursor is the key at which the next page
/// begins.
/// </summary>
internal sealed class StoredGrains(ProviderStore store, KeyValueGrainStorage storage, ILogger<StoredGrains> logger)
    : IStoredGrains
{
    public Task<StoredGrainPage<GrainId>> ListPageAsync(
        GrainType type, string? cursor, int limit, CancellationToken cancellationToken) =>
        PageAsync<GrainId>(
            type, null, QueryOf(type, cursor, limit), (id, _) => new((true, id, 0)), cancellationToken);

    public Task<StoredGrainPage<StoredGrain<T>>> ListStatesPageAsync<T>(
        GrainType type, string stateName, string? cursor, int limit, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(stateName);
        return PageAsync<StoredGrain<T>>(
            type, ProviderKeys.Part(stateName), QueryOf(type, cursor, limit), OpenAsync, cancellationToken);

        async ValueTask<(bool, StoredGrain<T>, int)> OpenAsync(GrainId id, KeyEntry entry)
        {
            var found = new ReadResult.Found(entry.Value!, entry.Revision, entry.ExpiresAt, true);
            return await storage.States.OpenAsync(entry.Key, found, cancellationToken) is { Exists: true } state
                ? (true, new(id, storage.Deserialize<T>(state.Bytes), state.ETag), state.Bytes.Length)
                : default;
        }
    }

    public IAsyncEnumerable<GrainId> ListAsync(GrainType type, CancellationToken cancellationToken) =>
        AllAsync((cursor, stop) => ListPageAsync(type, cursor, Limits.PageKeys, stop), cancellationToken);

    public IAsyncEnumerable<StoredGrain<T>> ListStatesAsync<T>(
        GrainType type, string stateName, CancellationToken cancellationToken) =>
        AllAsync(
            (cursor, stop) => ListStatesPageAsync<T>(type, stateName, cursor, Limits.PageKeys, stop),
            cancellationToken);

    private static async IAsyncEnumerable<T> AllAsync<T>(
        Func<string?, CancellationToken, Task<StoredGrainPage<T>>> fetch,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        string? cursor = null;
        do
        {
            var page = await fetch(cursor, cancellation);
            foreach (var item in page.Items) yield return item;
            cursor = page.Cursor;
        }
        while (cursor is not null);
    }

    private ListQuery QueryOf(GrainType type, string? cursor, int limit)
    {
        if (type.IsDefault) throw new ArgumentException("Name a type of grains.", nameof(type));
        ArgumentOutOfRangeException.ThrowIfLessThan(limit, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(limit, Limits.PageKeys);
        var prefix = ProviderKeys.StatesOf(type, storage.KeySpace);
        return string.IsNullOrEmpty(cursor) || cursor.StartsWith(prefix, StringComparison.Ordinal)
            ? new(prefix, null, limit) { From = string.IsNullOrEmpty(cursor) ? null : cursor }
            : throw new ArgumentException(
                $"The cursor is not from a list of the grain type {type}: pass that of the previous page, or null.",
                nameof(cursor));
    }

    /// <param name="name">The escaped state name to match; null matches any state.</param>
    /// <param name="open">
    /// Loads an item. Returns whether the state still exists, the item, and its size in bytes.
    /// </param>
    private async Task<StoredGrainPage<T>> PageAsync<T>(
        GrainType type, string? name, ListQuery query, Func<GrainId, KeyEntry, ValueTask<(bool, T, int)>> open,
        CancellationToken cancellation)
    {
        var (items, unlisted, bytes) = (new List<T>(), new List<string>(), 0L);
        while (true)
        {
            // Values are always fetched: only the value distinguishes a state from a placeholder or an empty record.
            var page = await store.ListPageAsync(query, cancellation);
            foreach (var entry in page.Entries.Where(entry => !StateHead.IsNoState(entry.Value!)))
            {
                if (entry.Key[query.Prefix.Length..].Split('/') is not [var key, var state]) continue;
                if (!query.Includes(entry.Key) || state != (name ?? state)) continue;
                // '0' follows '/', so this skips the other states of the grain.
                query = query with { From = $"{query.Prefix}{key}0" };
                if (IdOf(type, key) is not { } id)
                {
                    unlisted.Add(entry.Key);
                    logger.NotListed(entry.Key);
                }
                else if (await open(id, entry) is (true, var item, var length))
                {
                    items.Add(item);
                    bytes += length;
                }
                if (items.Count + unlisted.Count == query.Limit || bytes >= Limits.PageBytes)
                    return new(items, query.From, unlisted);
            }
            if (page.Cursor is null) return new(items, null, unlisted);
            query = query with { After = page.Cursor };
        }
    }

    /// <returns>Null if the key does not hold the whole id.</returns>
    private static GrainId? IdOf(GrainType type, string key)
    {
        try
        {
            return ProviderKeys.IsShortened(key) ? null : new(type, new(ProviderKeys.Unescape(key)));
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            return null; // no provider has written this key
        }
    }
}
