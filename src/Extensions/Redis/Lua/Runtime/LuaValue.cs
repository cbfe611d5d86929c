using System.Text;

namespace OrleansKv.Redis.Lua;

/// <summary>A value of Lua; the default is nil. A string has one character for each byte.</summary>
internal readonly struct LuaValue
{
    private static readonly object NumberTag = new();
    private static readonly object True = new();
    private static readonly object False = new();

    private LuaValue(object? reference, double number) => (Reference, Number) = (reference, number);

    public static LuaValue Nil => default;

    /// <summary>The null of JSON, which is the only userdata.</summary>
    public static LuaValue Null { get; } = Of(new());

    /// <summary>A string, a table or a function; for other types, a tag.</summary>
    public object? Reference { get; }

    /// <summary>The value of a number. For a string, its cached hash, or zero if that has not been computed.</summary>
    public double Number { get; }

    public bool IsNil => Reference is null;

    public bool IsNumber => Reference == NumberTag;

    public bool IsBoolean => Reference == True || Reference == False;

    public bool IsTrue => Reference is not null && Reference != False;

    public string? String => Reference as string;

    public LuaTable? Table => Reference as LuaTable;

    public string TypeName => Reference switch
    {
        null => "nil",
        string => "string",
        LuaTable => "table",
        LuaFunction => "function",
        _ => IsNumber ? "number" : IsBoolean ? "boolean" : "userdata",
    };

    public static implicit operator LuaValue(double number) => new(NumberTag, number);

    public static implicit operator LuaValue(bool isTrue) => Of(isTrue ? True : False);

    public static implicit operator LuaValue(string? text) => Of(text);

    public static implicit operator LuaValue(LuaTable? table) => Of(table);

    public static implicit operator LuaValue(LuaFunction function) => Of(function);

    public static LuaValue Of(object? reference) => new(reference, 0);

    public static string TextOf(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    public static byte[] BytesOf(string text) => Encoding.Latin1.GetBytes(text);

    /// <summary>Cuts a string at its first zero byte, as happens wherever Redis passes it to a C function.</summary>
    public static string UpToZero(string text) => text.IndexOf('\0') is >= 0 and var end ? text[..end] : text;

    /// <returns>Null unless it is a string or a number.</returns>
    public string? AsText() => IsNumber ? LuaNumbers.Print(Number) : String;

    /// <returns>Null unless it is a number, or a string that spells one.</returns>
    public double? AsNumber() => IsNumber ? Number : String is { } text ? LuaNumbers.Parse(text) : null;

    /// <summary>Equality without metamethods.</summary>
    public bool Is(LuaValue other) => Reference == other.Reference
        ? !IsNumber || Number == other.Number
        : String is { } text && text == other.String;

    /// <summary>
    /// Returns a string value with its hash cached, computed as in Redis' Lua. Other values are returned unchanged.
    /// </summary>
    public LuaValue Hashed()
    {
        if (Number != 0 || String is not { } text) return this;
        var hash = (uint)text.Length;
        for (var i = text.Length - 1; i >= 0; i--) hash ^= (hash << 5) + (hash >> 2) + text[i];
        return new(text, hash);
    }

    public override string ToString() => AsText() ?? Reference switch
    {
        null => "nil",
        LuaObject one => $"{TypeName}: 0x{one.Address:x12}",
        _ => IsBoolean ? (IsTrue ? "true" : "false") : "userdata: (nil)",
    };
}

/// <summary>A table or a function: a value with an identity.</summary>
internal abstract class LuaObject
{
    private static long _lastAddress;
    private long _address;

    /// <summary>
    /// The made-up address that tostring shows. It is unique, unlike a hash code, because scripts use that text as a
    /// key.
    /// </summary>
    public long Address
    {
        get
        {
            if (_address == 0) Interlocked.CompareExchange(ref _address, Interlocked.Increment(ref _lastAddress), 0);
            return _address;
        }
    }

    /// <summary>Counts the memory of the values that this object references.</summary>
    public virtual void AddContents(LuaCensus census)
    {
    }
}

internal abstract class LuaFunction : LuaObject
{
    /// <param name="first">The stack index of the first argument. The others follow, up to the top.</param>
    /// <param name="name">The name under which the function was called, for error messages.</param>
    /// <returns>The stack index of the first result. The others follow, up to the top.</returns>
    public abstract int Run(LuaMachine lua, int first, LuaName? name);
}

/// <summary>The variable or field that a value came from, for error messages such as "global 'x'".</summary>
/// <param name="Kind">local, upvalue, global, field or method.</param>
internal sealed record LuaName(string Kind, string Text);

/// <summary>An error that pcall can catch.</summary>
internal sealed class LuaException(LuaValue value) : Exception
{
    public LuaValue Value => value;
}
