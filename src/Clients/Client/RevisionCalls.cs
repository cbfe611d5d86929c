using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>Reads the history of a key as a .NET type, and reverts a key to an earlier revision.</summary>
public static class RevisionCalls
{
    /// <summary>
    /// Reads the revisions that a key has kept, newest first. A value that cannot be deserialized is reported in its
    /// revision's Error, instead of by an exception.
    /// </summary>
    /// <exception cref="StoreUnavailableException">No node answered in time.</exception>
    public static Task<KeyHistory<T>> GetHistoryAsync<T>(
        this IKeyValueClient client, string key, CancellationToken cancellationToken = default) =>
        GetHistoryAsync(client, key, TypedCalls.InfoOf<T>(client), cancellationToken);

    /// <inheritdoc cref="GetHistoryAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    /// <param name="type">The JSON metadata of the type, used instead of the client's serializer options.</param>
    public static async Task<KeyHistory<T>> GetHistoryAsync<T>(
        this IKeyValueClient client, string key, JsonTypeInfo<T> type, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(type);
        var history = await client.GetHistoryAsync(key, cancellationToken).ConfigureAwait(false);
        return new([.. history.Revisions.Select(Typed)], history.Cut);

        KeyRevision<T> Typed(KeyRevision kept)
        {
            var (value, error) = kept.Value is null ? default : TypedCalls.TryDecode(kept.Value, type);
            return new(kept.Revision, kept.Kind, kept.Time, value, kept.ExpiresAt, error);
        }
    }

    /// <summary>
    /// Restores an earlier state of a key as a new revision: its value with its media type and expiry, or its deletion.
    /// If the key changes concurrently, the call fails instead of overwriting that change.
    /// </summary>
    /// <param name="toRevision">
    /// The revision to restore, or null for the last state that differs from the current one. With null, a second call
    /// undoes the first; a call with a revision is safe to repeat.
    /// </param>
    /// <returns>The earlier revision that was restored.</returns>
    /// <exception cref="RequestRefusedException">That state is not kept, has expired, or cannot be written.</exception>
    /// <exception cref="ConditionFailedException">The key was changed during the call.</exception>
    /// <exception cref="KeyValueException">The change did not commit, or its outcome is unknown.</exception>
    public static async Task<KeyRevision> RevertAsync(
        this IKeyValueClient client, string key, long? toRevision = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        var valid = Key.Existing(key);
        var history = await client.GetHistoryAsync(key, cancellationToken).ConfigureAwait(false);
        var old = Target(key, history, toRevision);
#pragma warning disable RS0030 // only if a proxy or a custom client has dropped the store's time
        var now = history.StoreTime ?? TimeProvider.System.GetUtcNow();
#pragma warning restore RS0030
        var (fate, why) = Reverts.Compare(valid, history.Revisions[0], old, now);
        if (fate == RevertFate.Same) return old;
        if (why is not null) throw fate == RevertFate.Expired ? NotKept(why) : new(400, "bad-request", why);
        if (client is IChangeClient own)
            old = await own.WithExactValueAsync(valid, old, cancellationToken).ConfigureAwait(false);
        var change = Reverts.Change(valid, history.Revisions[0], old);
        (await client.TryChangeAsync(change, cancellationToken).ConfigureAwait(false)).OrThrow(key);
        return old;
    }

    /// <inheritdoc cref="RevertAsync(IKeyValueClient, string, long?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)] // default means toRevision
    public static Task<KeyRevision> RevertAsync(
        this IKeyValueClient client, string key, CancellationToken cancellationToken) =>
        RevertAsync(client, key, toRevision: null, cancellationToken);

    private static KeyRevision Target(string key, KeyHistory history, long? revision)
    {
        if (history.Revisions.Count == 0) throw NotKept($"'{key}' has no history.");
        if (revision is { } given) return history.Find(given) ?? throw NotKept(Reverts.WhyMissing(key, history, given));
        var why = history.Cut == HistoryCut.None ? "To undo its creation, use DeleteAsync." : history.Cut.Detail();
        return Reverts.LastDifferent(history) ?? throw NotKept($"'{key}' has no earlier state. {why}");
    }

    private static RequestRefusedException NotKept(string why) => new(410, "not-kept", why);
}

/// <summary>The revisions that a key has kept, with values of a .NET type.</summary>
/// <param name="Revisions">Newest first, beginning with the current one. Empty if nothing is known of the key.</param>
/// <param name="Cut">Why nothing older is kept.</param>
public sealed record KeyHistory<T>(IReadOnlyList<KeyRevision<T>> Revisions, HistoryCut Cut)
{
    /// <inheritdoc cref="KeyHistory.Find"/>
    public KeyRevision<T>? Find(long revision) => Revisions.FirstOrDefault(kept => kept.Revision == revision);
}

/// <summary>One revision in a key's history, with its value deserialized to a .NET type.</summary>
/// <param name="Revision">The revision that the change gave the key.</param>
/// <param name="Kind">What the change did.</param>
/// <param name="Time">When the change was made; null: not recorded.</param>
/// <param name="Value">The deserialized value; unused if there is an error.</param>
/// <param name="ExpiresAt">When the value was due to expire; null: never.</param>
/// <param name="Error">Why the value could not be deserialized; null on success, or if there is no value.</param>
public sealed record KeyRevision<T>(
    long Revision, RevisionKind Kind, DateTimeOffset? Time, T? Value, DateTimeOffset? ExpiresAt, string? Error)
{
    private readonly T? _value = Value;

    /// <summary>The value; the type's default if the key was deleted or expired.</summary>
    /// <exception cref="JsonException">The stored value could not be deserialized: see <see cref="Error"/>.</exception>
    public T? Value
    {
        get => Error is null ? _value : throw new JsonException($"Revision {Revision} cannot be read. {Error}");
        init => _value = value;
    }

    /// <summary>Replaces the generated method, which would make ToString throw.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        var content = Error is null ? $"Value = {_value}" : $"Error = {Error}";
        builder.Append($"Revision = {Revision}, Kind = {Kind}, Time = {Time}, {content}, ExpiresAt = {ExpiresAt}");
        return true;
    }
}
