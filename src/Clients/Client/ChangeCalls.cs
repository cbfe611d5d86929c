using System.Runtime.CompilerServices;

namespace OrleansKv.Client;

/// <summary>Changes that <see cref="IKeyValueClient"/> has no method for.</summary>
/// <remarks>The methods without "Try" throw on failure, like those of <see cref="PlainCalls"/>.</remarks>
public static class ChangeCalls
{
    /// <summary>Carries out any one change, and returns its result.</summary>
    /// <exception cref="ArgumentException">The operation is a read, or cannot be sent.</exception>
    /// <exception cref="RequestRefusedException">A node rejected it.</exception>
    public static async Task<WriteResult> TryChangeAsync(
        this IKeyValueClient client, BatchOperation operation, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(operation);
        if (operation is BatchOperation.Get) throw new ArgumentException("A get is not a change.", nameof(operation));
        if (client is IChangeClient own)
            return await own.ChangeAsync(operation, cancellationToken).ConfigureAwait(false);
        // A third-party client, such as a wrapper around ours, can pass on a batch without knowing its operations.
        var results = await client.BatchAsync([operation], operation.Prepare().Deadline, cancellationToken)
            .ConfigureAwait(false);
        return results[0] is BatchResult.Refused(var reason) ? throw reason : ((BatchResult.Written)results[0]).Result;
    }

    /// <summary>Deletes a key and returns its value, atomically: no two callers get the same one.</summary>
    /// <returns>Null if there is no such key.</returns>
    /// <exception cref="KeyValueException">
    /// The key exists and the condition failed, the delete did not commit, or its outcome is unknown.
    /// </exception>
    public static async Task<Value?> GetAndDeleteAsync(
        this IKeyValueClient client, string key, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        var result = await client.TryChangeAsync(new BatchOperation.GetAndDelete(key, options), cancellationToken)
            .ConfigureAwait(false);
        return result.FoundOrThrow(key) ? result.OrThrow(key).Value : null;
    }

    /// <inheritdoc cref="GetAndDeleteAsync(IKeyValueClient, string, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<Value?> GetAndDeleteAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        GetAndDeleteAsync(client, key, options: null, cancellationToken);

    /// <inheritdoc cref="GetAndDeleteAsync(IKeyValueClient, string, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<Value?> GetAndDeleteAsync(
        this IKeyValueClient client, string key, long ifRevision, CancellationToken cancellationToken = default) =>
        GetAndDeleteAsync(client, key, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <summary>Adds bytes to the end of a value, atomically; an absent key is created with this value.</summary>
    /// <param name="value">
    /// The bytes to append, such as from <see cref="Value.FromText"/>. An existing key keeps its media type.
    /// </param>
    /// <returns>The new length in bytes.</returns>
    /// <exception cref="RequestRefusedException">The value is JSON, or would become too long.</exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static async Task<long> AppendAsync(
        this IKeyValueClient client, string key, Value value, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        (await client.TryChangeAsync(new BatchOperation.Append(key, value, options), cancellationToken)
            .ConfigureAwait(false)).OrThrow(key).Number!.Value;

    /// <inheritdoc cref="AppendAsync(IKeyValueClient, string, Value, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> AppendAsync(
        this IKeyValueClient client, string key, Value value, CancellationToken cancellationToken) =>
        AppendAsync(client, key, value, options: null, cancellationToken);

    /// <inheritdoc cref="AppendAsync(IKeyValueClient, string, Value, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> AppendAsync(
        this IKeyValueClient client, string key, Value value, long ifRevision,
        CancellationToken cancellationToken = default) =>
        AppendAsync(client, key, value, WriteOptions.IfRevision(ifRevision), cancellationToken);
}
