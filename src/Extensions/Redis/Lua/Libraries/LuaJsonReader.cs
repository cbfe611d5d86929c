using System.Globalization;
using System.Text;

namespace OrleansKv.Redis.Lua;

/// <summary>
/// cjson.decode. It accepts more than JSON: any byte but zero in a string, and any number that C can read, such as
/// NaN, +1 or 0x10.
/// </summary>
internal sealed class LuaJsonReader(LuaCall call, string json)
{
    private const string Symbols = "{}[]:,";
    private const string Text = "T_STRING";
    private const string End = "T_END";

    private static readonly string[] SymbolNames =
        ["T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA"];

    private int _at;

    /// <summary>The position of the current token, or of the fault in it.</summary>
    private int _start;

    /// <summary>
    /// The current token: its name for error messages, and its value, which is nil for punctuation or invalid input.
    /// </summary>
    private (string Name, LuaValue Value) _token;

    private ReadOnlySpan<char> Rest => json.AsSpan(_at);

    public LuaValue Read()
    {
        if (json is ['\0', _, ..] or [_, '\0', ..]) throw call.Error("JSON parser does not support UTF-16 or UTF-32");
        Advance();
        var value = Value(1);
        return _token.Name == End ? value : throw Expected("the end");
    }

    private LuaValue Value(int depth)
    {
        var isObject = Is('{');
        if (!isObject && !Is('[')) return _token.Value.IsNil ? throw Expected("value") : Advance();
        if (depth > LuaJson.Deepest)
            throw call.Error($"Found too many nested data structures ({depth}) at character {_at}");
        var table = new LuaTable();
        Advance();
        for (var i = 1; !Is(isObject ? '}' : ']'); i++)
        {
            if (i > 1) Skip(',', isObject ? "comma or object end" : "comma or array end");
            table[isObject ? Key() : i] = Value(depth + 1);
        }
        Advance();
        return table;
    }

    private LuaValue Key()
    {
        var key = _token.Name == Text ? Advance() : throw Expected("object key string");
        Skip(':', "colon");
        return key;
    }

    private bool Is(char symbol) => _token.Name == SymbolNames[Symbols.IndexOf(symbol)];

    private void Skip(char symbol, string what) => _ = Is(symbol) ? Advance() : throw Expected(what);

    private LuaException Expected(string what) =>
        call.Error($"Expected {what} but found {_token.Name} at character {_start + 1}");

    /// <returns>The value of the token that was current.</returns>
    private LuaValue Advance()
    {
        call.Budget.Spend();
        var value = _token.Value;
        _start = _at = json.Length - Rest.TrimStart(" \t\n\r").Length;
        _token = Rest switch
        {
            [] or ['\0', ..] => (End, LuaValue.Nil),
            ['"', ..] => QuotedText(),
            [var first, ..] when Symbols.Contains(first) => (SymbolNames[Symbols.IndexOf(json[_at++])], LuaValue.Nil),
            _ when Accept("true") => ("T_BOOLEAN", true),
            _ when Accept("false") => ("T_BOOLEAN", false),
            _ when Accept("null") => ("T_NULL", LuaValue.Null),
            _ => Number(),
        };
        return value;
    }

    private bool Accept(string word)
    {
        if (!Rest.StartsWith(word, StringComparison.Ordinal)) return false;
        _at += word.Length;
        return true;
    }

    private (string, LuaValue) Fault(string what)
    {
        _start = _at;
        return (what, LuaValue.Nil);
    }

    private (string, LuaValue) Number()
    {
        var rest = Rest;
        if (rest[0] == '.' || LuaNumbers.Read(ref rest) is not { } number)
            return Fault(Rest[0] is '+' or '-' ? "invalid number" : "invalid token");
        _at = json.Length - rest.Length;
        return ("T_NUMBER", number);
    }

    private (string, LuaValue) QuotedText()
    {
        StringBuilder? earlier = null;
        for (_at++; ; call.Budget.Spend())
        {
            var plain = Rest.IndexOfAny('"', '\\', '\0') is >= 0 and var length ? Rest[..length] : Rest;
            _at += plain.Length;
            if (Accept("\"")) return (Text, earlier?.Append(plain).ToString() ?? plain.ToString());
            if (Rest is not ['\\', ..]) return Fault("unexpected end of string");
            if (Escape() is not var (bytes, consumed))
                return Fault(Rest is [_, 'u', ..] ? "invalid unicode escape code" : "invalid escape code");
            (earlier ??= new()).Append(plain).Append(bytes);
            _at += consumed;
        }
    }

    private (string Bytes, int Consumed)? Escape()
    {
        if (Rest is [_, var letter, ..] && LuaJson.Escapes.IndexOf(letter) is >= 0 and var index)
            return (LuaJson.Escaped.Substring(index, 1), 2);
        return Unit(Rest) is { } first && (Rune.TryCreate(first, out var rune)
            || (Unit(Rest[6..]) is { } second && Rune.TryCreate(first, second, out rune)))
            ? (LuaValue.TextOf(Encoding.UTF8.GetBytes(rune.ToString())), 6 * rune.Utf16SequenceLength)
            : null;

        static char? Unit(ReadOnlySpan<char> text) => text is ['\\', 'u', _, _, _, not '\0', ..]
            && ushort.TryParse(text[2..6], NumberStyles.AllowHexSpecifier, null, out var unit) ? (char)unit : null;
    }
}
