using System.Runtime.InteropServices;

namespace OrleansKv.Client;

/// <summary>
/// The methods of <see cref="IKeyValueClient"/> with a cancellation token or a revision in place of their options.
/// </summary>
public static class ShortCalls
{
    /// <inheritdoc cref="IKeyValueClient.TryGetAsync"/>
    public static Task<ReadResult> TryGetAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        Checked(client).TryGetAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryDeleteAsync"/>
    public static Task<WriteResult> TryDeleteAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        Checked(client).TryDeleteAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryDeleteAsync"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    public static Task<WriteResult> TryDeleteAsync(
        this IKeyValueClient client, string key, long ifRevision, CancellationToken cancellationToken = default) =>
        Checked(client).TryDeleteAsync(key, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryIncrementAsync"/>
    public static Task<WriteResult> TryIncrementAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        Checked(client).TryIncrementAsync(key, by: 1, options: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryIncrementAsync"/>
    public static Task<WriteResult> TryIncrementAsync(
        this IKeyValueClient client, string key, long by, CancellationToken cancellationToken) =>
        Checked(client).TryIncrementAsync(key, by, options: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryIncrementAsync"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    public static Task<WriteResult> TryIncrementAsync(
        this IKeyValueClient client, string key, [Optional, DefaultParameterValue(1L)] long by, long ifRevision,
        CancellationToken cancellationToken = default) =>
        Checked(client).TryIncrementAsync(key, by, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryTouchAsync"/>
    public static Task<WriteResult> TryTouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, CancellationToken cancellationToken) =>
        Checked(client).TryTouchAsync(key, timeToLive, options: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryTouchAsync"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    public static Task<WriteResult> TryTouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, long ifRevision,
        CancellationToken cancellationToken = default) =>
        Checked(client).TryTouchAsync(key, timeToLive, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.TryPushAsync"/>
    public static Task<WriteResult> TryPushAsync(
        this IKeyValueClient client, string prefix, Value value, CancellationToken cancellationToken) =>
        Checked(client).TryPushAsync(prefix, value, options: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.BatchAsync"/>
    public static Task<IReadOnlyList<BatchResult>> BatchAsync(
        this IKeyValueClient client, IReadOnlyList<BatchOperation> operations, CancellationToken cancellationToken) =>
        Checked(client).BatchAsync(operations, deadline: null, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.ListAsync"/>
    public static IAsyncEnumerable<KeyEntry> ListAsync(
        this IKeyValueClient client, string prefix, CancellationToken cancellationToken) =>
        Checked(client).ListAsync(prefix, values: false, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.ListPageAsync"/>
    public static Task<EntryPage> ListPageAsync(
        this IKeyValueClient client, ListQuery query, CancellationToken cancellationToken) =>
        Checked(client).ListPageAsync(query, values: false, cancellationToken);

    /// <inheritdoc cref="IKeyValueClient.WatchAsync"/>
    public static IAsyncEnumerable<StoreEvent> WatchAsync(
        this IKeyValueClient client, string prefix, CancellationToken cancellationToken) =>
        Checked(client).WatchAsync(prefix, options: null, cancellationToken);

    private static IKeyValueClient Checked(IKeyValueClient client) =>
        client ?? throw new ArgumentNullException(nameof(client));
}
