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

    /// <summary>For each key that was read as a type, adds the rest of its value to the JSON of an object.</summary>
    private readonly Dictionary<string, Func<object?, Value, Value>> _keepingRest = [];

    /// <summary>The keys that the function has deleted. If it sets one again, that is a new key.</summary>
    private readonly HashSet<string> _deleted = [];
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
    public T? Get<T>(string key, JsonTypeInfo<T> type)
    {
        if (GetValue(key) is not { } value) return default;
        var decoded = TypedCalls.Decode(key, value, type);
        _keepingRest[key] = (updated, json) => updated is T ? TypedCalls.KeepRest(key, value, json, type) : json;
        return decoded;
    }

    /// <summary>Stores a value with its media type when the transaction commits.</summary>
    /// <param name="timeToLive">The time until the key expires. If null, a key that was read keeps its expiry.</param>
    public void SetValue(string key, Value value, TimeSpan? timeToLive = null)
    {
        Put(key, value, timeToLive);
        _keepingRest.Remove(key);
    }

    /// <summary>
    /// Stores a value as JSON. If the function has read the key as the type of this value, the key keeps its media type
    /// and the members that this type does not know.
    /// </summary>
    /// <param name="timeToLive">The time until the key expires. If null, a key that was read keeps its expiry.</param>
    public void Set<T>(string key, T value, TimeSpan? timeToLive = null) =>
        Set(key, value, TypedCalls.InfoOf<T>(_client), timeToLive);

    /// <inheritdoc cref="Set{T}(string, T, TimeSpan?)"/>
    public void Set<T>(string key, T value, JsonTypeInfo<T> type, TimeSpan? timeToLive = null)
    {
        var json = TypedCalls.Encode(key, value, type);
        Put(key, _keepingRest.TryGetValue(key, out var keepRest) ? keepRest(value, json) : json, timeToLive);
    }

    /// <summary>
    /// Preserves a key's current expiry, or its lack of one, even if the update function sets the key with a time to
    /// live. That time then applies only if the key was absent. Call it before or after the set.
    /// </summary>
    /// <exception cref="ArgumentException">The key was not passed to UpdateManyAsync.</exception>
    public void KeepExpiry(string key)
    {
        ThrowIfEnded();
        if (!_read.ContainsKey(key)) throw NotRead(key);
        _keepingExpiry.Add(key);
    }

    /// <summary>Deletes the key, if it exists.</summary>
    public void Delete(string key)
    {
        Add(new BatchOperation.Delete(key));
        _keepingRest.Remove(key);
        _deleted.Add(key);
    }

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
        var keepsExpiry = _keepingExpiry.Contains(key) || (options?.TimeToLive is null && !_deleted.Contains(key));
        if (keepsExpiry && _read.GetValueOrDefault(key) is { } old) options = new() { ExpiresAt = old.ExpiresAt };
        return new BatchOperation.Set(key, new(value.Bytes.ToArray(), value.ContentType), options);
    }

    private void Put(string key, Value value, TimeSpan? timeToLive)
    {
        var earlier = _changes.GetValueOrDefault(key) as BatchOperation.Set;
        Add(new BatchOperation.Set(key, value, new() { TimeToLive = timeToLive ?? earlier?.Options?.TimeToLive }));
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
