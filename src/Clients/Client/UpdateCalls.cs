using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>Read-modify-write of one key, by a compare-and-set that is repeated after each conflict.</summary>
public static class UpdateCalls
{
    /// <summary>
    /// How many times an update is tried before it gives up. Each conflict means that another writer succeeded, so the
    /// system as a whole makes progress.
    /// </summary>
    private const int Rounds = 100;

    /// <summary>
    /// Replaces the value of a key by one computed from it, without losing concurrent updates. The key keeps its media
    /// type, the stored members that the type does not know, and its expiry unless the options have a time to live.
    /// </summary>
    /// <param name="update">
    /// Computes the new value from the current one (the type's default if there is no such key). May be called
    /// several times, so it must not have side effects. In a grain, it runs on the grain's scheduler. If it returns
    /// null, an absent key stays absent, and an existing key is set to JSON's null; it is not deleted.
    /// </param>
    /// <param name="options">The condition, the expiry and the deadline. An idempotency key is rejected.</param>
    /// <returns>
    /// The value that was stored, with its revision; null and the revision 0 if nothing was created.
    /// </returns>
    /// <exception cref="ConditionFailedException">
    /// The condition does not hold, or the update conflicted with other changes 100 times.
    /// </exception>
    /// <exception cref="OutcomeUnknownException">
    /// The value may have been stored, or may still be. A second call may apply the function twice.
    /// </exception>
    /// <exception cref="JsonException">
    /// The current value is not JSON of this type, or has unknown members that cannot be kept.
    /// </exception>
    [OverloadResolutionPriority(1)] // new() means options
    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, WriteOptions? options = null,
        CancellationToken cancellationToken = default) =>
        UpdateAsync(client, key, update, TypedCalls.InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(IKeyValueClient, string, Func{T, T}, WriteOptions?, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, JsonTypeInfo<T> type,
        WriteOptions? options = null, CancellationToken cancellationToken = default) =>
        UpdateAsync(client, key, update, type, OptionsOf(options), cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(IKeyValueClient, string, Func{T, T}, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default mean WriteOptions
    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, CancellationToken cancellationToken) =>
        UpdateAsync(client, key, update, new UpdateOptions(), cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(IKeyValueClient, string, Func{T, T}, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default mean WriteOptions
    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, JsonTypeInfo<T> type,
        CancellationToken cancellationToken) =>
        UpdateAsync(client, key, update, type, new UpdateOptions(), cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(IKeyValueClient, string, Func{T, T}, WriteOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // new(), null and default mean WriteOptions
    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, UpdateOptions options,
        CancellationToken cancellationToken = default) =>
        UpdateAsync(client, key, update, TypedCalls.InfoOf<T>(client), options, cancellationToken);

    /// <inheritdoc cref="UpdateAsync{T}(IKeyValueClient, string, Func{T, T}, WriteOptions?, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    [OverloadResolutionPriority(-1)] // new(), null and default mean WriteOptions
    public static Task<Entry<T>> UpdateAsync<T>(
        this IKeyValueClient client, string key, Func<T?, T> update, JsonTypeInfo<T> type, UpdateOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        var caller = new CallerScheduler(options.Deadline ?? DeadlineOf(client));
        var call = RunRoundsAsync(client, key, update, type, options, caller, cancellationToken);
        return caller.AllowBlocking(call, cancellationToken);
    }

    /// <summary>The deadline of a client's calls; the default for a client from another library.</summary>
    internal static TimeSpan DeadlineOf(IKeyValueClient client) =>
        (client as IChangeClient)?.Deadline ?? new RetryPolicy().Deadline;

    /// <summary>
    /// Replaces the node's advice to retry after an unknown outcome. Repeating an update could apply its function
    /// twice.
    /// </summary>
    internal static WriteResult WithAdvice(WriteResult result)
    {
        if (result is not WriteResult.Unknown unknown) return result;
        var reason = unknown.Reason.Replace(ResultTable.RetryAdvice.TrimEnd('.'), "", StringComparison.Ordinal);
        const string Advice = "Repeat the update only if its function recognizes its own earlier change.";
        return unknown with { Reason = $"{reason.TrimEnd('.')}. {Advice}" };
    }

    private static async Task<Entry<T>> RunRoundsAsync<T>(
        IKeyValueClient client, string key, Func<T?, T> update, JsonTypeInfo<T> type, UpdateOptions options,
        CallerScheduler caller, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(update);
        ArgumentNullException.ThrowIfNull(type);
        var read = new ReadOptions { Deadline = options.Deadline };
        var given = new WriteOptions
        {
            Condition = options.Condition,
            TimeToLive = options.TimeToLive,
            Deadline = options.Deadline,
        }.Checked();
        WriteResult.ConditionFailed? failed = null;
        for (var round = 0; round < Rounds; round++)
        {
            var found = (await client.TryGetAsync(key, read, cancellation).ConfigureAwait(false)).OrThrow();
            // The write requires the key to be as it was read, so the caller's condition still holds if it commits.
            if (!given.Condition.HoldsFor(found?.Value, found?.Revision ?? 0))
                throw new ConditionFailedException(key, found?.Revision);
            var change = given with { Condition = found is null ? Condition.Absent : Condition.At(found.Revision) };
            if (options.KeepExpiry && found is not null)
                change = change with { TimeToLive = null, ExpiresAt = found.ExpiresAt };

            var (value, json) = await caller.InvokeAsync(() => Compute(found), cancellation).ConfigureAwait(false);
            if (json is null) return new(value, Revision: 0, ExpiresAt: null);
            var result = await client.TrySetAsync(key, json, change, cancellation).ConfigureAwait(false);
            failed = result as WriteResult.ConditionFailed;
            if (failed is null) return new(value, WithAdvice(result).OrThrow(key).Revision, change.ExpiresAt);
        }
        throw new ConditionFailedException(key, failed?.Revision);

        // The new value may share objects with a grain's state, so it is encoded in the same turn.
        (T, Value?) Compute(ReadResult.Found? found)
        {
            var value = update(found is null ? default : TypedCalls.Decode(key, found.Value, type));
            if (found is null) return (value, value is null ? null : TypedCalls.Encode(key, value, type));
            return (value, TypedCalls.KeepRest(key, found.Value, TypedCalls.Encode(key, value, type), type));
        }
    }

    private static UpdateOptions OptionsOf(WriteOptions? options) => options switch
    {
        null => new(),
        { IdempotencyKey: not null } => throw new ArgumentException(
            "An update takes no idempotency key, because a second call computes another change. Record the id of the "
            + "request in the value and check for it there, or use IncrementAsync or SetAsync.", nameof(options)),
        _ => new() { Condition = options.Condition, TimeToLive = options.TimeToLive, Deadline = options.Deadline },
    };
}
