using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>
/// Lists and watches values of .NET types. Any client can store anything under a prefix, so a value that cannot be
/// deserialized is reported instead of throwing. That includes JSON null, unless the type is a nullable value type.
/// </summary>
public static class TypedStreams
{
    /// <summary>Lists the keys with a prefix in byte order, with their values.</summary>
    /// <exception cref="StoreUnavailableException">No node answered a page in time.</exception>
    public static IAsyncEnumerable<KeyEntry<T>> ListAsync<T>(
        this IKeyValueClient client, string prefix = "", CancellationToken cancellationToken = default) =>
        ListAsync(client, prefix, TypedCalls.InfoOf<T>(client), cancellationToken);

    /// <inheritdoc cref="ListAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static IAsyncEnumerable<KeyEntry<T>> ListAsync<T>(
        this IKeyValueClient client, string prefix, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        return Typed(client.ListAsync(prefix, values: true, cancellationToken), type, cancellationToken);
    }

    /// <summary>Lists the keys of a range with their values. Pages are fetched during the enumeration.</summary>
    /// <param name="limit">The maximum number of keys, or null for all. The store reads no more than that.</param>
    /// <exception cref="ArgumentException">The range is not valid.</exception>
    /// <exception cref="StoreUnavailableException">No node answered a page in time.</exception>
    public static IAsyncEnumerable<KeyEntry<T>> ListRangeAsync<T>(
        this IKeyValueClient client, KeyRange range, int? limit = null,
        CancellationToken cancellationToken = default) =>
        ListRangeAsync(client, range, TypedCalls.InfoOf<T>(client), limit, cancellationToken);

    /// <inheritdoc cref="ListRangeAsync{T}(IKeyValueClient, KeyRange, int?, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static IAsyncEnumerable<KeyEntry<T>> ListRangeAsync<T>(
        this IKeyValueClient client, KeyRange range, JsonTypeInfo<T> type, int? limit = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(type);
        return Typed(client.ListRangeAsync(range, values: true, limit, cancellationToken), type, cancellationToken);
    }

    /// <inheritdoc cref="ListRangeAsync{T}(IKeyValueClient, KeyRange, int?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means no limit
    public static IAsyncEnumerable<KeyEntry<T>> ListRangeAsync<T>(
        this IKeyValueClient client, KeyRange range, CancellationToken cancellationToken) =>
        ListRangeAsync<T>(client, range, limit: null, cancellationToken);

    /// <inheritdoc cref="ListRangeAsync{T}(IKeyValueClient, KeyRange, int?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means no limit
    public static IAsyncEnumerable<KeyEntry<T>> ListRangeAsync<T>(
        this IKeyValueClient client, KeyRange range, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        ListRangeAsync(client, range, type, limit: null, cancellationToken);

    /// <summary>
    /// As <see cref="IKeyValueClient.WatchAsync"/>, with a <see cref="StoreEvent.Put{T}"/> or a
    /// <see cref="StoreEvent.Unreadable"/> in place of each put.
    /// </summary>
    /// <exception cref="ArgumentException">The options ask for no values.</exception>
    [OverloadResolutionPriority(1)] // new() means options
    public static IAsyncEnumerable<StoreEvent> WatchAsync<T>(
        this IKeyValueClient client, string prefix = "", WatchOptions? options = null,
        CancellationToken cancellationToken = default) =>
        WatchAsync(client, prefix, TypedCalls.InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="WatchAsync{T}(IKeyValueClient, string, WatchOptions?, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static IAsyncEnumerable<StoreEvent> WatchAsync<T>(
        this IKeyValueClient client, string prefix, JsonTypeInfo<T> type, WatchOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        if (options is { Values: false })
            throw new ArgumentException("A typed watch needs the values: omit Values = false.", nameof(options));
        var events = client.WatchAsync(prefix, options, cancellationToken)
            .Select(e => e is StoreEvent.Put put ? Typed(put, type) with { Time = put.Time } : e);
        return Detached.EnumerateAsync(events, cancellationToken);
    }

    /// <inheritdoc cref="WatchAsync{T}(IKeyValueClient, string, WatchOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static IAsyncEnumerable<StoreEvent> WatchAsync<T>(
        this IKeyValueClient client, string prefix, CancellationToken cancellationToken) =>
        WatchAsync<T>(client, prefix, options: null, cancellationToken);

    /// <inheritdoc cref="WatchAsync{T}(IKeyValueClient, string, WatchOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static IAsyncEnumerable<StoreEvent> WatchAsync<T>(
        this IKeyValueClient client, string prefix, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        WatchAsync(client, prefix, type, options: null, cancellationToken);

    private static IAsyncEnumerable<KeyEntry<T>> Typed<T>(
        IAsyncEnumerable<KeyEntry> listed, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        var entries = listed.Select(entry =>
        {
            var (value, error) = TypedCalls.TryDecode(entry.Value, type);
            return new KeyEntry<T>(entry.Key, entry.Revision, value, entry.ExpiresAt, error);
        });
        return Detached.EnumerateAsync(entries, cancellationToken);
    }

    private static StoreEvent Typed<T>(StoreEvent.Put put, JsonTypeInfo<T> type)
    {
        var (value, error) = TypedCalls.TryDecode(put.Value!, type);
        return error is null
            ? new StoreEvent.Put<T>(put.Key, value!, put.Revision, put.ExpiresAt, put.Token)
            : new StoreEvent.Unreadable(put.Key, put.Value!, put.Revision, error, put.Token);
    }
}
