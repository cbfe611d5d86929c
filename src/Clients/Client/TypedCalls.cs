using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>
/// Operations on .NET types, stored as JSON. Without a JsonTypeInfo, the client's options are used; a program that
/// is trimmed or compiled ahead of time passes one from its JsonSerializerContext.
/// </summary>
/// <remarks>
/// When the task of a set completes, the value is on the disks of a majority. All calls have the client's deadline, or
/// that of the options. They throw an <see cref="ArgumentException"/> for an invalid key or option and for a value
/// whose content would be lost in serialization, and a <see cref="RequestRefusedException"/> if a node rejects the
/// request. A <see cref="Value"/> is stored and read unchanged. A read matches member names without regard to case
/// or word separators.
/// </remarks>
public static class TypedCalls
{
    /// <summary>Reads the value of a key, linearizably.</summary>
    /// <returns>
    /// The value; the default of the type if there is no such key. If that default is also a possible value, such
    /// as 0, use FindAsync to distinguish the two.
    /// </returns>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    /// <exception cref="JsonException">The stored value is not JSON of this type.</exception>
    public static Task<T?> GetAsync<T>(
        this IKeyValueClient client, string key, CancellationToken cancellationToken = default) =>
        GetAsync(client, key, InfoOf<T>(client), cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static Task<T?> GetAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        GetAsync(client, key, type, options: null, cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="options">The read options. Name the type: a bare new() binds to the cancellation token.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static Task<T?> GetAsync<T>(
        this IKeyValueClient client, string key, ReadOptions? options, CancellationToken cancellationToken = default) =>
        GetAsync(client, key, InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="GetAsync{T}(IKeyValueClient, string, ReadOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static async Task<T?> GetAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, ReadOptions? options,
        CancellationToken cancellationToken = default) =>
        await FindAsync(client, key, type, options, cancellationToken).ConfigureAwait(false) is { } entry
            ? entry.Value
            : default;

    /// <summary>Reads the value of a key with its revision and its expiry, linearizably.</summary>
    /// <returns>Null if there is no such key.</returns>
    /// <exception cref="StoreUnavailableException">No majority answered in time.</exception>
    /// <exception cref="JsonException">The stored value is not JSON of this type.</exception>
    public static Task<Entry<T>?> FindAsync<T>(
        this IKeyValueClient client, string key, CancellationToken cancellationToken = default) =>
        FindAsync(client, key, InfoOf<T>(client), cancellationToken);

    /// <inheritdoc cref="FindAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static Task<Entry<T>?> FindAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type,
        CancellationToken cancellationToken = default) =>
        FindAsync(client, key, type, options: null, cancellationToken);

    /// <inheritdoc cref="FindAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="options">The read options. Name the type: a bare new() binds to the cancellation token.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static Task<Entry<T>?> FindAsync<T>(
        this IKeyValueClient client, string key, ReadOptions? options, CancellationToken cancellationToken = default) =>
        FindAsync(client, key, InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="FindAsync{T}(IKeyValueClient, string, ReadOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default keep their meaning in the other overloads
    public static async Task<Entry<T>?> FindAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, ReadOptions? options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        var result = await client.TryGetAsync(key, options, cancellationToken).ConfigureAwait(false);
        return result.OrThrow() is { } found
            ? new(Decode(key, found.Value, type), found.Revision, found.ExpiresAt)
            : null;
    }

    /// <summary>Stores the value as JSON, replacing the key's value, media type and expiry.</summary>
    /// <returns>The new revision of the key.</returns>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    /// <exception cref="JsonException">The value cannot be written as JSON.</exception>
    [OverloadResolutionPriority(1)] // new() means options
    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        SetAsync(client, key, value, InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, CancellationToken cancellationToken) =>
        SetAsync(client, key, value, options: null, cancellationToken);

    /// <summary>Compare and set: stores only if the key is at this revision.</summary>
    /// <returns>The new revision.</returns>
    /// <exception cref="ConditionFailedException">The key is at another revision, or absent.</exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    /// <exception cref="JsonException">The value cannot be written as JSON.</exception>
    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, long ifRevision,
        CancellationToken cancellationToken = default) =>
        SetAsync(client, key, value, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static async Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        var json = Encode(key, value, type);
        return (await client.TrySetAsync(key, json, options, cancellationToken)
            .ConfigureAwait(false)).OrThrow(key).Revision;
    }

    /// <inheritdoc cref="SetAsync{T}(IKeyValueClient, string, T, JsonTypeInfo{T}, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        SetAsync(client, key, value, type, options: null, cancellationToken);

    /// <inheritdoc cref="SetAsync{T}(IKeyValueClient, string, T, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<long> SetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, long ifRevision,
        CancellationToken cancellationToken = default) =>
        SetAsync(client, key, value, type, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <summary>Stores the value as JSON. A failed write is returned as a result instead of thrown.</summary>
    /// <exception cref="JsonException">The value cannot be written as JSON.</exception>
    [OverloadResolutionPriority(1)] // new() means options
    public static Task<WriteResult> TrySetAsync<T>(
        this IKeyValueClient client, string key, T value, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        TrySetAsync(client, key, value, InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="TrySetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<WriteResult> TrySetAsync<T>(
        this IKeyValueClient client, string key, T value, CancellationToken cancellationToken) =>
        TrySetAsync(client, key, value, options: null, cancellationToken);

    /// <inheritdoc cref="TrySetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<WriteResult> TrySetAsync<T>(
        this IKeyValueClient client, string key, T value, long ifRevision,
        CancellationToken cancellationToken = default) =>
        TrySetAsync(client, key, value, WriteOptions.IfRevision(ifRevision), cancellationToken);

    /// <inheritdoc cref="TrySetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static Task<WriteResult> TrySetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, WriteOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        return client.TrySetAsync(key, Encode(key, value, type), options, cancellationToken);
    }

    /// <inheritdoc cref="TrySetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<WriteResult> TrySetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        TrySetAsync(client, key, value, type, options: null, cancellationToken);

    /// <inheritdoc cref="TrySetAsync{T}(IKeyValueClient, string, T, WriteOptions?, CancellationToken)"/>
    /// <param name="ifRevision">The revision that the key must have, or else the condition fails.</param>
    [OverloadResolutionPriority(-1)] // new() and default mean options
    public static Task<WriteResult> TrySetAsync<T>(
        this IKeyValueClient client, string key, T value, JsonTypeInfo<T> type, long ifRevision,
        CancellationToken cancellationToken = default) =>
        TrySetAsync(client, key, value, type, WriteOptions.IfRevision(ifRevision), cancellationToken);

    internal static Value Encode<T>(string key, T value, JsonTypeInfo<T> type)
    {
        try
        {
            return Value.FromJson(value, type);
        }
        catch (JsonException e)
        {
            throw Named($"The value for {key} cannot be written as JSON", e);
        }
    }

    /// <summary>
    /// Completes the new JSON of a value that was read as a type with what that type does not represent: the stored
    /// media type, unknown members and the spelling of names.
    /// </summary>
    /// <exception cref="JsonException">A stored member cannot be kept.</exception>
    internal static Value KeepRest<T>(string key, Value stored, Value updated, JsonTypeInfo<T> type)
    {
        if (typeof(T) == typeof(Value)) return updated;
        try
        {
            return new(StoredMembers.Merge(stored, updated, type), stored.ContentType);
        }
        catch (JsonException e)
        {
            throw Named($"The key {key} was not updated", e);
        }
    }

    internal static JsonTypeInfo<T> InfoOf<T>(IKeyValueClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (typeof(T) == typeof(Value)) return (JsonTypeInfo<T>)(object)WrappedValues.Default.Value;
        var options = client.Json;
        if (!options.IsReadOnly && JsonSerializer.IsReflectionEnabledByDefault) Complete(options);
        return JsonContracts.Of<T>(options);
    }

    /// <summary>
    /// Makes the options read-only and supplies a missing resolver, as JsonSerializer does on first use.
    /// </summary>
    [UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Only where reflection is enabled.")]
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "Only where reflection is enabled.")]
    private static void Complete(JsonSerializerOptions options) => options.MakeReadOnly(populateMissingResolver: true);

    internal static T Decode<T>(string key, Value value, JsonTypeInfo<T> type)
    {
        try
        {
            return Deserialize(value, type)!;
        }
        catch (JsonException e)
        {
            var what = $"The value of {key} ({value.ContentType}) is not JSON of the type {typeof(T).Name}";
            throw Named(what, e);
        }
    }

    /// <summary>Decodes a value that may be of any type, and returns an error message instead of throwing.</summary>
    internal static (T? Value, string? Error) TryDecode<T>(Value stored, JsonTypeInfo<T> type)
    {
        string reason;
        try
        {
            var value = Deserialize(stored, type);
            if (value is not null || typeof(T).IsValueType) return (value, null);
            reason = "it is null.";
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            reason = e.Message; // also from a constructor or a converter that rejects the value
        }
        return (default, $"The value ({stored.ContentType}) is not JSON of the type {typeof(T).Name}: {reason}");
    }

    private static T? Deserialize<T>(Value stored, JsonTypeInfo<T> type) =>
        typeof(T) == typeof(Value) ? (T)(object)WrappedValues.Unwrap(stored) : stored.ToObject(type);

    private static JsonException Named(string what, JsonException e) =>
        new($"{what}: {e.Message}", e.Path, e.LineNumber, e.BytePositionInLine, e);
}
