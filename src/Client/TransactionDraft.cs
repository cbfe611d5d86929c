using System.Text.Json.Serialization.Metadata;

namespace OrleansKv.Client;

/// <summary>
/// The keys of one round of UpdateManyAsync, as they were at one instant, with the changes made so far. Valid only
/// during the call of the function.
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

    /// <returns>Null if the key is absent.</returns>
    /// <exception cref="ArgumentException">The key was neither named in the call nor written.</exception>
    public Value? GetValue(string key) =>
        _changes.TryGetValue(key, out var change) ? (change as BatchOperation.Set)?.Value
        : _read.TryGetValue(key, out var entry) ? entry?.Value
        : throw NotRead(key);

    /// <returns>The value from its JSON; the type's default if the key is absent.</returns>
    /// <exception cref="ArgumentException">The key was neither named in the call nor written.</exception>
    /// <exception cref="System.Text.Json.JsonException">The value is not JSON of this type.</exception>
    public T? Get<T>(string key) => Get(key, TypedCalls.InfoOf<T>(_client));

    /// <inheritdoc cref="Get{T}(string)"/>
    public T? Get<T>(string key, JsonTypeInfo<T> type) =>
        GetValue(key) is { } value ? TypedCalls.Decode(key, value, type) : default;

    /// <param name="timeToLive">Null: the key becomes permanent, unless you call <see cref="KeepExpiry"/>.</param>
    public void SetValue(string key, Value value, TimeSpan? timeToLive = null) =>
        Add(new BatchOperation.Set(key, value, new() { TimeToLive = timeToLive }));

    /// <summary>Stores a value as JSON.</summary>
    /// <param name="timeToLive">Null: the key becomes permanent, unless you call <see cref="KeepExpiry"/>.</param>
    public void Set<T>(string key, T value, TimeSpan? timeToLive = null) =>
        Set(key, value, TypedCalls.InfoOf<T>(_client), timeToLive);

    /// <inheritdoc cref="Set{T}(string, T, TimeSpan?)"/>
    public void Set<T>(string key, T value, JsonTypeInfo<T> type, TimeSpan? timeToLive = null) =>
        SetValue(key, TypedCalls.Encode(key, value, type), timeToLive);

    /// <summary>
    /// Lets a key keep its time of expiry, or its lack of one, when this function sets it, before or after this call.
    /// The time to live of that set then applies only if the key was absent.
    /// </summary>
    /// <exception cref="ArgumentException">The key was not named in the call.</exception>
    public void KeepExpiry(string key)
    {
        ThrowIfEnded();
        if (!_read.ContainsKey(key)) throw NotRead(key);
        _keepingExpiry.Add(key);
    }

    /// <summary>Deletes the key, if it exists.</summary>
    public void Delete(string key) => Add(new BatchOperation.Delete(key));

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

    /// <summary>The change as it is sent. Its bytes are copied: a grain may reuse them after its turn.</summary>
    private BatchOperation Final(BatchOperation change)
    {
        if (change is not BatchOperation.Set(var key, var value, var options)) return change;
        if (_keepingExpiry.Contains(key) && _read[key] is { } old) options = new() { ExpiresAt = old.ExpiresAt };
        return new BatchOperation.Set(key, new(value.Bytes.ToArray(), value.ContentType), options);
    }

    private void ThrowIfEnded()
    {
        if (_hasEnded) throw new InvalidOperationException("The function has returned: this change would be lost.");
    }

    private void Add(BatchOperation change)
    {
        ThrowIfEnded();
        change.Prepare(); // throws where the mistake is
        _changes[change.Key] = change;
    }
}
