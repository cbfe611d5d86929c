using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Keys;

/// <summary>What a key holds. TYPE answers with these names.</summary>
internal enum RedisType
{
    None,
    String,
    Hash,
    List,
}

/// <summary>When a key expires; the default is never.</summary>
/// <param name="At">Unix milliseconds.</param>
/// <param name="Ttl">
/// Milliseconds, if the command gave a duration. The store then counts it by the clocks of a majority (rule R47), and
/// <paramref name="At"/> is an estimate.
/// </param>
internal readonly record struct KeyExpiry(long At, long Ttl = 0)
{
    /// <summary>The time has come already: the key is deleted.</summary>
    public static readonly KeyExpiry Past = new(-1);

    public bool IsNever => At == 0;

    public Change On(Change change) => change with { ExpiresAt = Ttl == 0 ? At : 0, Ttl = Ttl };
}

/// <summary>
/// A key as it was read, and what commands have made of it since. A command that fails must do so before it alters
/// the draft, because the next command continues with it.
/// </summary>
internal sealed class KeyDraft(ReadResult.Found? found)
{
    private Value? _value = found?.Value;
    private OrderedDictionary<string, string>? _hash;
    private List<string>? _list;
    private bool _isRewritten;

    public RedisType Type { get; private set; } = CollectionJson.TypeOf(found?.Value);

    public bool Exists => Type != RedisType.None;

    public KeyExpiry Expiry { get; private set; } = new(found?.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);

    /// <summary>How often it was altered.</summary>
    public int Edits { get; private set; }

    /// <summary>Null if there is no such key.</summary>
    public Value? String => Is(RedisType.String) ? _value : null;

    /// <summary>As <see cref="CollectionJson"/> spells them. Call <see cref="Altered"/> after a change.</summary>
    public OrderedDictionary<string, string> Hash =>
        _hash ??= Is(RedisType.Hash) ? CollectionJson.ReadHash(_value!) : [];

    /// <inheritdoc cref="Hash"/>
    public List<string> List => _list ??= Is(RedisType.List) ? CollectionJson.ReadList(_value!) : [];

    /// <summary>Whether it is a string of these bytes.</summary>
    public bool Has(byte[] bytes) => String?.Bytes.Span.SequenceEqual(bytes) == true;

    /// <summary>Makes it a string, and keeps the expiry.</summary>
    public void Set(Value value) => Replace(RedisType.String, value, null, null);

    public void Delete()
    {
        Replace(RedisType.None, null, null, null);
        Expiry = default;
    }

    /// <summary>Notes a change of the hash or the list. As in Redis, an empty one does not exist.</summary>
    public void Altered(RedisType type)
    {
        if (type == RedisType.Hash && Hash.Count > 0) Replace(type, null, _hash, null);
        else if (type == RedisType.List && List.Count > 0) Replace(type, null, null, _list);
        else Delete();
    }

    public void Expire(KeyExpiry expiry)
    {
        if (expiry == KeyExpiry.Past) Delete();
        else if (expiry != Expiry) (Expiry, Edits) = (expiry, Edits + 1);
    }

    /// <returns>The compare-and-set that stores the draft; null if there is nothing to store.</returns>
    /// <exception cref="CommandException">The hash or the list has become too large.</exception>
    public Change? ToChange(Keyspace keys)
    {
        if (Edits == 0) return null;
        if (!Exists) return found is null ? null : Change.Delete(keys.NextId(), found.Revision);
        if (!_isRewritten) return Expiry.On(Change.Touch(keys.NextId(), 0, found!.Revision));
        var value = _value ?? (Type == RedisType.Hash
            ? keys.ValueOf(CollectionJson.Write(Hash), CollectionJson.HashType)
            : keys.ValueOf(CollectionJson.Write(List), CollectionJson.ListType));
        var unchanged = found is null ? Condition.Absent : Condition.At(found.Revision);
        return Expiry.On(Change.Set(keys.NextId(), value, unchanged));
    }

    /// <returns>False if there is no such key.</returns>
    private bool Is(RedisType type) => Exists && (Type == type ? true : throw CommandException.WrongType);

    private void Replace(RedisType type, Value? value, OrderedDictionary<string, string>? hash, List<string>? list) =>
        (Type, _value, _hash, _list, _isRewritten, Edits) = (type, value, hash, list, true, Edits + 1);
}
