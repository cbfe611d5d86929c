using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>
/// The view of the store that UpdateManyAsync passes to its update function: a snapshot of the requested keys, plus the
/// function's uncommitted changes. It is valid only until the function returns.
/// </summary>
public sealed class TransactionDraft
{
    private readonly IKeyValueClient _client;
    private readonly Dictionary<string, KeyEntry?> _read;
    private readonly Dictionary<string, BatchOperation> _changes = [];
    private readonly HashSet<string> _keepingExpiry = [];
    private bool _hasEnded;

    internal TransactionDraft(IKeyValueClient client, Dictionary<string, KeyEntry?> read) =>
        (_client, _read) = (client, read);

    /// <summary>Returns the value of a key, including any change that the update function has made.</summary>
    /// <returns>Null if the key is absent.</returns>
    /// <exception cref="ArgumentException">The key was neither passed to UpdateManyAsync nor written.</exception>
    public Value? GetValue(string key) =>
        _changes.TryGetValue(key, out var change) ? (change as BatchOperation.Set)?.Value
        : _read.TryGetValue(key, out var entry) ? entry?.Value
        : throw NotRead(key);

    /// <summary>Reads a JSON value, including any change that the update function has made.</summary>
    /// <returns>The deserialized value, or the type's default if the key is absent.</returns>
    /// <exception cref="ArgumentException">The key was neither passed to UpdateManyAsync nor written.</exception>
    /// <exception cref="System.Text.Json.JsonException">The value is not JSON of this type.</exception>
    public T? Get<T>(string key) => Get(key, TypedCalls.InfoOf<T>(_client));

    /// <inheritdoc cref="Get{T}(string)"/>
    public T? Get<T>(string key, JsonTypeInfo<T> type) =>
        GetValue(key) is { } value ? TypedCalls.Decode(key, value, type) : default;

    /// <summary>Stores a value with its media type when the transaction commits.</summary>
    /// <param name="timeToLive">
    /// The time until the key expires. If null, the key becomes permanent, unless you call <see cref="KeepExpiry"/>.
    /// </param>
    public void SetValue(string key, Value value, TimeSpan? timeToLive = null) =>
        Add(new BatchOperation.Set(key, value, new() { TimeToLive = timeToLive }));

    /// <summary>Stores a value as JSON.</summary>
    /// <param name="timeToLive">
    /// The time until the key expires. If null, the key becomes permanent, unless you call <see cref="KeepExpiry"/>.
    /// </param>
    public void Set<T>(string key, T value, TimeSpan? timeToLive = null) =>
        Set(key, value, TypedCalls.InfoOf<T>(_client), timeToLive);

    /// <inheritdoc cref="Set{T}(string, T, TimeSpan?)"/>
    public void Set<T>(string key, T value, JsonTypeInfo<T> type, TimeSpan? timeToLive = null) =>
        SetValue(key, TypedCalls.Encode(key, value, type), timeToLive);

    /// <summary>
    /// Preserves a key's current expiry, or its lack of one, when the update function sets the key. Call it before or
    /// after the set. The set's time to live then applies only if the key was absent.
    /// </summary>
    /// <exception cref="ArgumentException">The key was not passed to UpdateManyAsync.</exception>
    public void KeepExpiry(string key)
    {
        ThrowIfEnded();
        if (!_read.ContainsKey(key)) throw NotRead(key);
        _keepingExpiry.Add(key);
    }

    /// <summary>Deletes the key, if it exists.</summary>
    public void Delete(string key) => Add(new BatchOperation.Delete(key));

    /// <summary>Stops accepting changes, and builds the transaction to commit.</summary>
    /// <returns>The changes, on condition that no key that was read has changed; null if there are none.</returns>
    internal Transaction? End()
    {
        _hasEnded = true;
        if (_changes.Count == 0) return null;
        var transaction = new Transaction().Then(_changes.Values.Select(Final));
        foreach (var (key, entry) in _read)
            transaction.If(key, entry is null ? Condition.Absent : Condition.At(entry.Revision));
        return transaction;
    }

    private static ArgumentException NotRead(string key) =>
        new($"The key {key} was not read: name it among the keys of the call.", nameof(key));

    /// <summary>
    /// Returns a change ready to send, with any preserved expiry. Its bytes are copied, because a calling grain may
    /// reuse its buffer after its turn.
    /// </summary>
    private BatchOperation Final(BatchOperation change)
    {
        if (change is not BatchOperation.Set(var key, var value, var options)) return change;
        if (_keepingExpiry.Contains(key) && _read[key] is { } old) options = new() { ExpiresAt = old.ExpiresAt };
        return new BatchOperation.Set(key, new(value.Bytes.ToArray(), value.ContentType), options);
    }

    private void ThrowIfEnded()
    {
        if (_hasEnded)
            throw new InvalidOperationException(
                "The transaction's function has returned, so this change would be lost: make all changes inside it.");
    }

    private void Add(BatchOperation change)
    {
        ThrowIfEnded();
        change.Prepare(); // throws where the mistake is
        _changes[change.Key] = change;
    }
}
