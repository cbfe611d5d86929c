using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace OrleansKv.Client;

/// <summary>Operations on bytes and text, which throw unless they succeed.</summary>
/// <remarks>
/// When the task of a change completes, the change is on the disks of a majority. All calls have the client's deadline,
/// or that of the options. They throw an <see cref="ArgumentException"/> for an invalid key or option, and a
/// <see cref="RequestRefusedException"/> if a node rejects the request.
/// </remarks>
public static class PlainCalls
{
    /// <summary>Reads the bytes of a key, linearizably.</summary>
    /// <returns>The stored bytes; null if there is no such key.</returns>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    public static Task<ReadOnlyMemory<byte>?> GetBytesAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken = default) =>
        GetBytesAsync(client, key, options: null, cancellationToken);

    /// <inheritdoc cref="GetBytesAsync(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="options">The read options. Name the type: a bare new() binds to the cancellation token.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static async Task<ReadOnlyMemory<byte>?> GetBytesAsync(
        this IKeyValueClient client, string key, ReadOptions? options, CancellationToken cancellationToken = default) =>
        (await FindAsync(client, key, options, cancellationToken).ConfigureAwait(false))?.Value.Bytes;

    /// <summary>Reads the text of a key, linearizably.</summary>
    /// <returns>
    /// The stored bytes as UTF-8; null if there is no such key. For a value stored as JSON this is the JSON text,
    /// quotes included: read a JSON string with GetAsync&lt;string&gt;.
    /// </returns>
    /// <exception cref="InvalidDataException">The value is not UTF-8: use GetBytesAsync.</exception>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    public static Task<string?> GetStringAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken = default) =>
        GetStringAsync(client, key, options: null, cancellationToken);

    /// <inheritdoc cref="GetStringAsync(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="options">The read options. Name the type: a bare new() binds to the cancellation token.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static async Task<string?> GetStringAsync(
        this IKeyValueClient client, string key, ReadOptions? options, CancellationToken cancellationToken = default) =>
        (await FindAsync(client, key, options, cancellationToken).ConfigureAwait(false))?.Value.ToText();

    /// <summary>Stores bytes as application/octet-stream.</summary>
    /// <param name="bytes">The bytes to store, at most 1 MiB. The call copies them.</param>
    /// <returns>The new revision of the key.</returns>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static Task<long> SetBytesAsync(
        this IKeyValueClient client, string key, ReadOnlyMemory<byte> bytes, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        SetAsync(client, key, new(bytes, Value.Binary), options, cancellationToken);

    /// <inheritdoc
    /// cref="SetBytesAsync(IKeyValueClient, string, ReadOnlyMemory{byte}, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetBytesAsync(
        this IKeyValueClient client, string key, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken) =>
        SetBytesAsync(client, key, bytes, options: null, cancellationToken);

    /// <inheritdoc
    /// cref="SetBytesAsync(IKeyValueClient, string, ReadOnlyMemory{byte}, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetBytesAsync(
        this IKeyValueClient client, string key, ReadOnlyMemory<byte> bytes, long ifRevision,
        CancellationToken cancellationToken = default) =>
        SetBytesAsync(client, key, bytes, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <summary>Stores the text as text/plain, in UTF-8.</summary>
    /// <returns>The new revision of the key.</returns>
    /// <exception cref="ArgumentException">
    /// The text has an unpaired surrogate, or is longer than 1 MiB in UTF-8.
    /// </exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static Task<long> SetStringAsync(
        this IKeyValueClient client, string key, string text, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        SetAsync(client, key, Value.FromText(text), options, cancellationToken);

    /// <inheritdoc cref="SetStringAsync(IKeyValueClient, string, string, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetStringAsync(
        this IKeyValueClient client, string key, string text, CancellationToken cancellationToken) =>
        SetStringAsync(client, key, text, options: null, cancellationToken);

    /// <inheritdoc cref="SetStringAsync(IKeyValueClient, string, string, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetStringAsync(
        this IKeyValueClient client, string key, string text, long ifRevision,
        CancellationToken cancellationToken = default) =>
        SetStringAsync(client, key, text, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <summary>Deletes a key.</summary>
    /// <returns>False when there was no such key.</returns>
    /// <exception cref="KeyValueException">
    /// The key exists and the condition failed, the change did not commit, or its outcome is unknown.
    /// </exception>
    public static async Task<bool> DeleteAsync(
        this IKeyValueClient client, string key, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return (await client.TryDeleteAsync(key, options, cancellationToken).ConfigureAwait(false)).FoundOrThrow(key);
    }

    /// <inheritdoc cref="DeleteAsync(IKeyValueClient, string, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<bool> DeleteAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        DeleteAsync(client, key, options: null, cancellationToken);

    /// <summary>Deletes a key only if it is at this revision.</summary>
    /// <returns>False when there was no such key.</returns>
    /// <exception cref="ConditionFailedException">The key is at another revision.</exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<bool> DeleteAsync(
        this IKeyValueClient client, string key, long ifRevision, CancellationToken cancellationToken = default) =>
        DeleteAsync(client, key, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <summary>Atomically adds to the integer stored in a key. A missing key counts as 0.</summary>
    /// <param name="by">The amount to add, which may be negative.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="IncrementRefusedException">The value is not an integer, or the sum would overflow.</exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static async Task<long> IncrementAsync(
        this IKeyValueClient client, string key, long by = 1, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var result = await client.TryIncrementAsync(key, by, options, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(key).Number!.Value;
    }

    /// <inheritdoc cref="IncrementAsync(IKeyValueClient, string, long, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> IncrementAsync(
        this IKeyValueClient client, string key, long by, CancellationToken cancellationToken) =>
        IncrementAsync(client, key, by, options: null, cancellationToken);

    /// <inheritdoc cref="IncrementAsync(IKeyValueClient, string, long, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> IncrementAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        IncrementAsync(client, key, by: 1, options: null, cancellationToken);

    /// <inheritdoc cref="IncrementAsync(IKeyValueClient, string, long, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> IncrementAsync(
        this IKeyValueClient client, string key, [Optional, DefaultParameterValue(1L)] long by, long ifRevision,
        CancellationToken cancellationToken = default) =>
        IncrementAsync(client, key, by, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <summary>Sets when the key expires without sending its value.</summary>
    /// <param name="timeToLive">The time from now until the key expires, or null for no expiry.</param>
    /// <returns>False when there was no such key.</returns>
    /// <exception cref="KeyValueException">
    /// The key exists and the condition failed, the change did not commit, or its outcome is unknown.
    /// </exception>
    public static async Task<bool> TouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return (await client.TryTouchAsync(key, timeToLive, options, cancellationToken).ConfigureAwait(false))
            .FoundOrThrow(key);
    }

    /// <inheritdoc cref="TouchAsync(IKeyValueClient, string, TimeSpan?, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<bool> TouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, CancellationToken cancellationToken) =>
        TouchAsync(client, key, timeToLive, options: null, cancellationToken);

    /// <summary>Sets when the key expires, only if it is at this revision.</summary>
    /// <param name="timeToLive">The time from now until the key expires, or null for no expiry.</param>
    /// <returns>The new revision, for the next compare and set.</returns>
    /// <exception cref="ConditionFailedException">The key is at another revision, or absent.</exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static async Task<long> TouchAsync(
        this IKeyValueClient client, string key, TimeSpan? timeToLive, long ifRevision,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return (await client.TryTouchAsync(key, timeToLive, WriteOptions.IfRevision(ifRevision), cancellationToken)
            .ConfigureAwait(false)).OrThrow(key).Revision;
    }

    /// <summary>Deletes every key, atomically.</summary>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static async Task ClearAsync(
        this IKeyValueClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        (await client.TryClearAsync(cancellationToken).ConfigureAwait(false)).OrThrow("*");
    }

    private static async Task<long> SetAsync(
        IKeyValueClient client, string key, Value value, WriteOptions? options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        var result = await client.TrySetAsync(key, value, options, cancellationToken).ConfigureAwait(false);
        return result.OrThrow(key).Revision;
    }

    private static async Task<ReadResult.Found?> FindAsync(
        IKeyValueClient client, string key, ReadOptions? options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        return (await client.TryGetAsync(key, options, cancellationToken).ConfigureAwait(false)).OrThrow();
    }
}
