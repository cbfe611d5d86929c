using System.Text.Unicode;
using OrleansKv.Consensus;

namespace OrleansKv.Engine;

/// <summary>When a key expires; the default is never.</summary>
/// <param name="At">The expiry time, in Unix milliseconds.</param>
/// <param name="Ttl">
/// The time to live in milliseconds, if the client gave a duration. The store then counts it by the clocks of a
/// majority (rule R47), and <paramref name="At"/> is an estimate.
/// </param>
internal readonly record struct KeyExpiry(long At, long Ttl = 0)
{
    /// <summary>An expiry that has already passed. Setting it deletes the key.</summary>
    public static readonly KeyExpiry Past = new(-1);

    public bool IsNever => At == 0;

    public Change On(Change change) =>
        change with { Expiry = new(Ttl == 0 ? At : 0), TimeToLive = TimeSpan.FromMilliseconds(Ttl) };
}

/// <summary>Thrown to refuse an edit of a <see cref="KeyDraft"/>, before the edit has modified anything.</summary>
internal sealed class DraftException(Refusal refusal) : Exception(refusal.Message)
{
    public Refusal Refusal => refusal;
}

/// <summary>
/// An in-memory working copy of a key: the value that was read, with the edits made since. An edit that fails must do
/// so before it modifies the copy, because the next edit continues with the same copy.
/// </summary>
/// <remarks>Members throw a <see cref="DraftException"/> if the value has the wrong type or is too long.</remarks>
internal sealed class KeyDraft(StoreEngine engine, Caller caller, ReadResult.Found? found)
{
    /// <summary>The estimated memory for one collection member, excluding its text, which copies may share.</summary>
    private const int MemberBytes = 16;

    /// <summary>The estimated memory for each string of a parsed collection, excluding its text.</summary>
    private const int ParsedStringBytes = 64;

    /// <summary>The revision that was read; null if the key did not exist.</summary>
    private readonly long? _revision = found?.Revision;

    private Value? _value = found?.Value;

    /// <summary>The collection, parsed from the value on demand. Once it is modified, <c>_value</c> is null.</summary>
    private object? _collection;

    /// <summary>
    /// The array that holds the string, while nothing outside this copy refers to it; otherwise null. It may be
    /// modified in place, and is zero after the string's end.
    /// </summary>
    private byte[]? _exclusive;

    /// <summary>
    /// The string's media type before it was edited as bytes, while its new type is still to be chosen; otherwise null.
    /// Choosing takes a scan of the whole string, so it is not done for each edit.
    /// </summary>
    private string? _formerType;

    private bool _isRewritten;

    /// <summary>The estimated peak memory use of the edited value so far.</summary>
    private long _peakBytes;

    public ValueKind Kind { get; private set; } = CollectionJson.KindOf(found?.Value);

    public bool Exists => Kind != ValueKind.None;

    public KeyExpiry Expiry { get; private set; } = new(found?.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);

    /// <summary>The key's string value; null if the key does not exist.</summary>
    public Value? String => Is(ValueKind.String) ? Share() : null;

    /// <summary>The bytes of the key's string value, valid until the next edit; empty if the key is absent.</summary>
    public ReadOnlySpan<byte> Bytes => Is(ValueKind.String) ? _value!.Bytes.Span : default;

    /// <summary>
    /// The key's value, parsed as an editable Redis collection whose strings are encoded by
    /// <see cref="CollectionJson"/>. Call <see cref="Altered"/> after a change.
    /// </summary>
    public OrderedDictionary<string, string> Hash => Collection(ValueKind.Hash, CollectionJson.ReadHash);

    /// <inheritdoc cref="Hash"/>
    public List<string> List => Collection(ValueKind.List, CollectionJson.ReadList);

    /// <inheritdoc cref="Hash"/>
    public HashSet<string> Members => Collection(ValueKind.Set, value => CollectionJson.ReadList(value).ToHashSet());

    /// <inheritdoc cref="Hash"/>
    public ScoredMembers Scored => Collection(ValueKind.SortedSet, CollectionJson.ReadSortedSet);

    /// <summary>The value as it would be stored. The key must exist.</summary>
    public (ReadOnlyMemory<byte> Bytes, string Type) Encoded =>
        Share() is { } value ? (value.Bytes, value.ContentType) : CollectionJson.Write(_collection!);

    internal int Edits { get; private set; }

    private string StringType => Kind == ValueKind.String ? _formerType ?? _value!.ContentType : Value.Binary;

    /// <summary>
    /// Called with the number of bytes by which an edit is about to raise the peak memory use. It may throw to abort
    /// all edits.
    /// </summary>
    internal Action<long>? Grows { get; init; }

    /// <summary>The memory that this copy draws on. It too may throw to abort all edits.</summary>
    internal DraftMemory? Memory { get; init; }

    /// <summary>
    /// Wraps bytes as a value: plain text if they are valid UTF-8, so that HTTP and .NET clients see text, and
    /// otherwise binary.
    /// </summary>
    public static Value StringOf(ReadOnlyMemory<byte> bytes) =>
        new(bytes, Utf8.IsValid(bytes.Span) ? Value.PlainText : Value.Binary);

    /// <summary>
    /// Wraps the edited bytes of a string. It keeps a media type that a client chose, unless JSON has become invalid.
    /// </summary>
    public static Value StringOf(ReadOnlyMemory<byte> bytes, string formerType) =>
        formerType is Value.PlainText or Value.Binary
        || (ValueJson.IsBasedOnJson(formerType) && !(Utf8.IsValid(bytes.Span) && ValueJson.IsWellFormed(bytes.Span)))
            ? StringOf(bytes)
            : new(bytes, formerType);

    /// <summary>Whether the key holds a string with exactly these bytes.</summary>
    public bool Has(byte[] bytes) => String?.Bytes.Span.SequenceEqual(bytes) == true;

    /// <summary>Replaces the value with a string, and keeps the expiry.</summary>
    public void Set(Value value)
    {
        if (engine.RefusalOfLength(caller, value.Bytes.Length) is { } refusal) throw new DraftException(refusal);
        Replace(ValueKind.String, value, null);
    }

    /// <summary>Replaces the bytes of the key's string value, and keeps its expiry and media type.</summary>
    public void Update(ReadOnlyMemory<byte> bytes) => Set(StringOf(bytes, StringType));

    public void Delete()
    {
        if (Exists) Replace(ValueKind.None, null, null);
        else _collection = null;
        Expiry = default;
    }

    /// <summary>Adds to the key's integer value.</summary>
    /// <returns>The result that the store would return for the same change, but without a revision.</returns>
    public Outcome Increment(long by) => Compute(OperationTable.Increment.NewChange(by: by), String);

    /// <summary>Appends to the key's string value.</summary>
    /// <inheritdoc cref="Increment" path="/returns"/>
    public Outcome Append(Value end)
    {
        var limit = engine.MaxValueBytes(caller);
        if (!caller.Rules.IgnoresMediaTypes) return Compute(AppendOf(end), String);
        // Appending in place keeps the array exclusive, for the next overwrite.
        if (_exclusive is not null && Bytes.Length + end.Bytes.Length <= limit)
            return new Outcome.Committed(0, false, Overwrite(Bytes.Length, end.Bytes.Span));
        var type = StringType;
        var result = Compute(
            AppendOf(new(end.Bytes, Value.Binary)), Is(ValueKind.String) ? new(_value!.Bytes, Value.Binary) : null);
        if (result is Outcome.Committed) _formerType = type;
        return result;

        Change AppendOf(Value value) => OperationTable.Append.NewChange(value: value).LimitedTo(limit);
    }

    /// <summary>Overwrites a part of the key's string value, padding it with zeros up to the offset.</summary>
    /// <returns>The new length.</returns>
    public int Overwrite(long offset, ReadOnlySpan<byte> part)
    {
        var before = Bytes;
        var type = StringType;
        var end = long.CreateSaturating((Int128)offset + part.Length);
        if (engine.RefusalOfLength(caller, Math.Max(before.Length, end)) is { } refusal)
            throw new DraftException(refusal);
        var (length, bytes) = ((int)Math.Max(before.Length, end), _exclusive);
        if (bytes is null || bytes.Length < length)
        {
            GrowTo(length);
            bytes = new byte[bytes is null ? length : Math.Min(length + (length / 8), Limits.ValueBytes)];
            before.CopyTo(bytes);
        }
        Replace(ValueKind.String, new(bytes.AsMemory(0, length), Value.Binary), null);
        part.CopyTo(bytes.AsSpan((int)offset));
        (_exclusive, _formerType) = (bytes, type);
        return length;
    }

    /// <summary>Records that the collection was modified. If it is now empty, the key is deleted.</summary>
    public void Altered(ValueKind kind)
    {
        if (MembersOf(kind) > 0) Replace(kind, null, _collection, MembersOf(kind));
        else Delete();
    }

    /// <summary>Copies the value and the expiry of another key.</summary>
    public void CopyFrom(KeyDraft other)
    {
        var members = other is { Exists: true, _value: null } ? other.MembersOf(other.Kind) : 0;
        Replace(other.Kind, other.Share(), other.CopyOfCollection(), members);
        Expiry = other.Expiry;
    }

    /// <summary>Saves the state of this working copy, so that later edits can be undone.</summary>
    /// <returns>An action that undoes all later edits. It may be called only once.</returns>
    public Action Checkpoint()
    {
        var saved = (Kind, Share(), CopyOfCollection(), _isRewritten, Edits, Expiry);
        return () =>
        {
            (Kind, _value, _collection, _isRewritten, Edits, Expiry) = saved;
            (_exclusive, _formerType) = (null, null);
        };
    }

    public void Expire(KeyExpiry expiry)
    {
        if (expiry == KeyExpiry.Past) Delete();
        else if (!(expiry.IsNever && Expiry.IsNever)) (Expiry, Edits) = (expiry, Edits + 1);
    }

    /// <returns>The compare-and-set that stores the edits; null if there is nothing to store.</returns>
    internal Result<Change?> ToChange()
    {
        if (Edits == 0) return (Change?)null;
        var unchanged = _revision is { } revision ? Condition.At(revision) : Condition.Absent;
        // Even a key that was created and deleted again gets a revision, or a WATCH would miss that it has existed.
        if (!Exists) return new Change(engine.Ids.Next(), null, unchanged);
        if (!_isRewritten) return Expiry.On(Change.Touch(engine.Ids.Next(), 0, _revision!.Value));
        var (bytes, type) = Encoded;
        if (engine.MaxValueBytes(caller) is var limit && bytes.Length > limit)
            return new Refusal.CollectionTooLong(Kind, bytes.Length, limit);
        return Expiry.On(Change.Set(engine.Ids.Next(), new(bytes, type), unchanged));
    }

    /// <summary>Frees the memory of a copy that is no longer used, but that its callers may still refer to.</summary>
    internal void Discard() => (Kind, _value, _collection, _exclusive) = (ValueKind.None, null, null, null);

    /// <summary>Applies a change to this working copy, by the same rules as the store would.</summary>
    private Outcome Compute(Change change, Value? current)
    {
        var update = ChangeRules.Apply(change, Entry.Unwritten(0, 0) with { Value = current });
        if (update.Refusal is { } refusal) return refusal;
        Replace(ValueKind.String, update.Value, null);
        return new Outcome.Committed(0, current is null, update.Number);
    }

    /// <summary>Returns the value for use outside this copy. Later edits leave it unchanged.</summary>
    private Value? Share()
    {
        if (_formerType is { } type) _value = StringOf(_value!.Bytes, type);
        (_exclusive, _formerType) = (null, null);
        return _value;
    }

    /// <summary>Checks the type of the value, and throws if the key holds another type.</summary>
    /// <returns>False if there is no such key.</returns>
    private bool Is(ValueKind kind) =>
        Exists && (Kind == kind ? true : throw new DraftException(new Refusal.WrongKind()));

    private T Collection<T>(ValueKind kind, Func<Value, T> read) where T : class, new()
    {
        var exists = Is(kind);
        if (_collection is T parsed) return parsed;
        if (!exists) return (T)(_collection = new T());
        var json = _value!.Bytes.Span;
        Memory?.Take((sizeof(char) * json.Length) + (json.Count((byte)'"') / 2 * ParsedStringBytes));
        return (T)(_collection = read(_value));
    }

    /// <returns>
    /// A copy of the modified collection; null if there is none, or if it can be parsed from the value again.
    /// </returns>
    private object? CopyOfCollection() => (_value is null ? _collection : null) switch
    {
        OrderedDictionary<string, string> hash => new OrderedDictionary<string, string>(hash),
        List<string> list => new List<string>(list),
        HashSet<string> set => new HashSet<string>(set),
        ScoredMembers members => new ScoredMembers(members),
        _ => null,
    };

    private int MembersOf(ValueKind kind) => kind switch
    {
        ValueKind.Hash => Hash.Count,
        ValueKind.List => List.Count,
        ValueKind.Set => Members.Count,
        _ => Scored.Count,
    };

    private void Replace(ValueKind kind, Value? value, object? collection, long members = 0)
    {
        GrowTo(value?.Bytes.Length ?? (members * MemberBytes));
        (Kind, _value, _collection, _isRewritten, Edits) = (kind, value, collection, true, Edits + 1);
        (_exclusive, _formerType) = (null, null);
    }

    private void GrowTo(long bytes)
    {
        if (bytes <= _peakBytes) return;
        Grows?.Invoke(bytes - _peakBytes);
        Memory?.Take(bytes - _peakBytes);
        _peakBytes = bytes;
    }
}
