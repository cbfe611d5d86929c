using System.Runtime.CompilerServices;

namespace OrleansKv.Grains;

/// <summary>The operations on any key, through a node's store grain.</summary>
/// <remarks>
/// The calls without "Try" throw a <see cref="KeyValueException"/> unless the change was committed, that is, is on
/// the disks of a majority. The calls with "Try" return every outcome as a <see cref="KeyWrite"/>, which must be
/// checked. A call that is canceled ends with an <see cref="OperationCanceledException"/>; its change may have
/// taken effect.
/// </remarks>
public static class StoreGrainCalls
{
    /// <summary>The store, as served by whichever node the client is connected to.</summary>
    public static IStoreGrain GetStore(this IGrainFactory grains)
    {
        ArgumentNullException.ThrowIfNull(grains);
        return grains.GetGrain<IStoreGrain>(0);
    }

    /// <summary>
    /// Stores the text, replacing any existing value. Unlike the client's SetAsync, it does not store JSON: a client
    /// reads it with GetStringAsync.
    /// </summary>
    /// <returns>The key's new revision.</returns>
    /// <exception cref="ArgumentException">The text is too long, or has an unpaired surrogate.</exception>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public static async Task<long> SetAsync(
        this IStoreGrain store, string key, string value, CancellationToken cancellationToken = default) =>
        (await store.TrySetAsync(key, value, cancellationToken)).EnsureCommitted(key);

    /// <summary>Replaces the text of an existing key, which keeps its expiry and media type.</summary>
    /// <returns>The key's new revision.</returns>
    /// <exception cref="ConditionFailedException">There is no such key.</exception>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public static async Task<long> UpdateAsync(
        this IStoreGrain store, string key, string value, CancellationToken cancellationToken = default) =>
        (await store.TryUpdateAsync(key, value, cancellationToken)).EnsureCommitted(key);

    /// <summary>Deletes the key.</summary>
    /// <returns>False when there was no such key.</returns>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public static async Task<bool> DeleteAsync(
        this IStoreGrain store, string key, CancellationToken cancellationToken = default) =>
        (await store.TryDeleteAsync(key, cancellationToken)).EnsureFound(key);

    /// <summary>Atomically adds to the key's integer value. An absent key counts as 0.</summary>
    /// <returns>The sum.</returns>
    /// <exception cref="IncrementRefusedException">Not an integer, or the sum is too large.</exception>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public static async Task<long> IncrementAsync(
        this IStoreGrain store, string key, long by = 1, CancellationToken cancellationToken = default) =>
        (await store.TryIncrementAsync(key, by, cancellationToken)).EnsureNumber(key);

    /// <inheritdoc cref="IncrementAsync(IStoreGrain, string, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means the amount
    public static Task<long> IncrementAsync(this IStoreGrain store, string key, CancellationToken cancellationToken) =>
        store.IncrementAsync(key, by: 1, cancellationToken);

    /// <summary>Sets when the key expires (null: never), and keeps its value.</summary>
    /// <returns>False when there was no such key.</returns>
    /// <exception cref="KeyValueException">It did not commit, or the outcome is unknown.</exception>
    public static async Task<bool> TouchAsync(
        this IStoreGrain store, string key, DateTimeOffset? expiresAt,
        CancellationToken cancellationToken = default) =>
        (await store.TryTouchAsync(key, expiresAt, cancellationToken)).EnsureFound(key);

    /// <summary>Stores the text, replacing any existing value, and returns the outcome.</summary>
    public static Task<KeyWrite> TrySetAsync(
        this IStoreGrain store, string key, string value, CancellationToken cancellationToken = default) =>
        Checked(store, key).ChangeAsync(key, TextChanges.Set(value), cancellationToken).OrUnknown();

    /// <summary>Replaces the text, but not the expiry or media type. The condition fails for an absent key.</summary>
    public static Task<KeyWrite> TryUpdateAsync(
        this IStoreGrain store, string key, string value, CancellationToken cancellationToken = default)
    {
        Checked(store, key);
        return TextChanges.UpdateAsync(
            Value.FromText(value, nameof(value)), stop => store.GetAsync(key, stop),
            (change, stop) => store.ChangeAsync(key, change, stop), cancellationToken);
    }

    /// <summary>Deletes the key; the condition fails if there is no such key.</summary>
    public static Task<KeyWrite> TryDeleteAsync(
        this IStoreGrain store, string key, CancellationToken cancellationToken = default) =>
        Checked(store, key).ChangeAsync(key, TextChanges.Delete(), cancellationToken).OrUnknown();

    /// <summary>Adds to the key's integer value. The result's number is the sum.</summary>
    public static Task<KeyWrite> TryIncrementAsync(
        this IStoreGrain store, string key, long by = 1, CancellationToken cancellationToken = default) =>
        Checked(store, key).ChangeAsync(key, TextChanges.Increment(by), cancellationToken).OrUnknown();

    /// <inheritdoc cref="TryIncrementAsync(IStoreGrain, string, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means the amount
    public static Task<KeyWrite> TryIncrementAsync(
        this IStoreGrain store, string key, CancellationToken cancellationToken) =>
        store.TryIncrementAsync(key, by: 1, cancellationToken);

    /// <summary>Sets when the key expires (null: never); the condition fails if there is no such key.</summary>
    public static Task<KeyWrite> TryTouchAsync(
        this IStoreGrain store, string key, DateTimeOffset? expiresAt,
        CancellationToken cancellationToken = default) =>
        Checked(store, key).ChangeAsync(key, TextChanges.Touch(expiresAt), cancellationToken).OrUnknown();

    /// <summary>Reads the value as text, linearizably.</summary>
    /// <returns>The bytes as UTF-8; null if there is no such key.</returns>
    /// <exception cref="InvalidDataException">The value is not UTF-8: use GetAsync.</exception>
    /// <exception cref="StoreUnavailableException">No majority of the replicas answered in time.</exception>
    public static async Task<string?> GetTextAsync(
        this IStoreGrain store, string key, CancellationToken cancellationToken = default) =>
        await TextChanges.TextOfAsync(Checked(store, key).GetAsync(key, cancellationToken));

    private static IStoreGrain Checked(IStoreGrain store, string key)
    {
        ArgumentNullException.ThrowIfNull(store);
        Key.Existing(key); // the grain refuses what a legacy key does not allow
        return store;
    }
}
