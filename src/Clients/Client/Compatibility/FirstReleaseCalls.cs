using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text.Json.Serialization.Metadata;

#pragma warning disable CS1591 // Each call is documented at the method that it calls.
namespace OrleansKv.Client;

/// <summary>
/// Overloads that keep code for the first release compiling. In that release, the last parameter was named
/// <c>cancellation</c>.
/// </summary>
/// <remarks>
/// These overloads are chosen only if a call names that argument: the parameter is required, and the compiler prefers a
/// by-value parameter to an <c>in</c> parameter. Newer methods need no such overload.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class FirstReleaseCalls
{
    public static Task<ReadResult> TryGetAsync(
        this IKeyValueClient client, string key, [Optional] ReadOptions? options, in CancellationToken cancellation) =>
        client.TryGetAsync(key, options, cancellation);

    public static Task<WriteResult> TrySetAsync(
        this IKeyValueClient client, string key, Value value, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.TrySetAsync(key, value, options, cancellation);

    public static Task<WriteResult> TryDeleteAsync(
        this IKeyValueClient client, string key, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.TryDeleteAsync(key, options, cancellation);

    public static Task<WriteResult> TryIncrementAsync(
        this IKeyValueClient client, string key, [Optional, DefaultParameterValue(1L)] long by,
        [Optional] WriteOptions? options, in CancellationToken cancellation) =>
        client.TryIncrementAsync(key, by, options, cancellation);

    public static Task<WriteResult> TryTouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.TryTouchAsync(key, timeToLive, options, cancellation);

    public static Task<WriteResult> TryClearAsync(
        this IKeyValueClient client, in CancellationToken cancellation) =>
        client.TryClearAsync(cancellation);

    public static Task<IReadOnlyList<BatchResult>> BatchAsync(
        this IKeyValueClient client, IReadOnlyList<BatchOperation> operations, [Optional] TimeSpan? deadline,
        in CancellationToken cancellation) =>
        client.BatchAsync(operations, deadline, cancellation);

    public static IAsyncEnumerable<KeyEntry> ListAsync(
        this IKeyValueClient client, [Optional, DefaultParameterValue("")] string prefix, [Optional] bool values,
        in CancellationToken cancellation) =>
        client.ListAsync(prefix, values, cancellation);

    public static IAsyncEnumerable<StoreEvent> WatchAsync(
        this IKeyValueClient client, [Optional, DefaultParameterValue("")] string prefix,
        [Optional] WatchOptions? options, in CancellationToken cancellation) =>
        client.WatchAsync(prefix, options, cancellation);

    public static Task<ClusterStatus> GetStatusAsync(
        this IKeyValueClient client, in CancellationToken cancellation) =>
        client.GetStatusAsync(cancellation);

    public static Task<ReadOnlyMemory<byte>?> GetBytesAsync(
        this IKeyValueClient client, string key, in CancellationToken cancellation) =>
        client.GetBytesAsync(key, cancellation);

    public static Task<string?> GetStringAsync(
        this IKeyValueClient client, string key, in CancellationToken cancellation) =>
        client.GetStringAsync(key, cancellation);

    public static Task<long> SetBytesAsync(
        this IKeyValueClient client, string key, ReadOnlyMemory<byte> bytes, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.SetBytesAsync(key, bytes, options, cancellation);

    public static Task<long> SetStringAsync(
        this IKeyValueClient client, string key, string text, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.SetStringAsync(key, text, options, cancellation);

    public static Task<bool> DeleteAsync(
        this IKeyValueClient client, string key, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.DeleteAsync(key, options, cancellation);

    public static Task<long> IncrementAsync(
        this IKeyValueClient client, string key, [Optional, DefaultParameterValue(1L)] long by,
        [Optional] WriteOptions? options, in CancellationToken cancellation) =>
        client.IncrementAsync(key, by, options, cancellation);

    public static Task<bool> TouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.TouchAsync(key, timeToLive, options, cancellation);

    public static Task ClearAsync(
        this IKeyValueClient client, in CancellationToken cancellation) =>
        client.ClearAsync(cancellation);

    public static Task<T?> GetAsync<T>(
        this IKeyValueClient client, string key, in CancellationToken cancellation) =>
        client.GetAsync<T>(key, cancellation);

    public static Task<T?> GetAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, in CancellationToken cancellation) =>
        client.GetAsync<T>(key, type, cancellation);

    public static Task<Entry<T>?> FindAsync<T>(
        this IKeyValueClient client, string key, in CancellationToken cancellation) =>
        client.FindAsync<T>(key, cancellation);

    public static Task<Entry<T>?> FindAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, in CancellationToken cancellation) =>
        client.FindAsync<T>(key, type, cancellation);

    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.SetAsync<T>(key, value, options, cancellation);

    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, long ifRevision, in CancellationToken cancellation) =>
        client.SetAsync<T>(key, value, ifRevision, cancellation);

    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.SetAsync<T>(key, value, type, options, cancellation);

    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, [Optional] WriteOptions? options,
        in CancellationToken cancellation) =>
        client.UpdateAsync<T>(key, update, options, cancellation);

    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, JsonTypeInfo<T> type,
        [Optional] WriteOptions? options, in CancellationToken cancellation) =>
        client.UpdateAsync<T>(key, update, type, options, cancellation);
}
