using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Lua;
using static OrleansKv.Redis.Scripting.LuaCall;

namespace OrleansKv.Redis.Scripting;

/// <summary>The library cjson, with its default settings. Strings are bytes, and need not be UTF-8.</summary>
internal static partial class LuaJson
{
    private const int Deepest = 1000;

    private static readonly LuaValue Null = LuaValue.FromObject(new object());

    private static readonly LuaFunction[] All =
    [
        Function("encode", call => Write(call, new(), call[0], 1).ToString()),
        Function("decode", Read),
    ];

    public static LuaTable NewTable()
    {
        var cjson = TableOf(All);
        cjson["null"] = Null;
        return cjson;
    }

    private static StringBuilder Write(LuaCall call, StringBuilder json, LuaValue value, int depth)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        Budget.Reserve(json.Length);
        return value.Type switch
        {
            LuaValueType.Nil or LuaValueType.LightUserData => json.Append("null"),
            LuaValueType.Boolean => json.Append(value.ToBoolean() ? "true" : "false"),
            LuaValueType.Number when double.IsFinite(value.Read<double>()) => json.Append(TextOf(value)),
            LuaValueType.Number => throw call.Error("Cannot serialise number: must not be NaN or Inf"),
            LuaValueType.String => Write(json, value.Read<string>()),
            LuaValueType.Table when depth <= Deepest => Write(call, json, value.Read<LuaTable>(), depth + 1),
            LuaValueType.Table => throw call.Error($"Cannot serialise, excessive nesting ({depth})"),
            _ => throw call.Error($"Cannot serialise {value.TypeToString()}: type not supported"),
        };
    }

    private static StringBuilder Write(LuaCall call, StringBuilder json, LuaTable table, int depth)
    {
        var pairs = table.ToArray();
        var isArray = pairs.Length > 0 && pairs.All(pair => pair.Key.Type == LuaValueType.Number
            && pair.Key.Read<double>() is >= 1 and var index && double.IsInteger(index));
        if (isArray)
        {
            var length = pairs.Max(pair => pair.Key.Read<double>());
            if (length > 10 && length > 2 * pairs.Length)
                throw call.Error("Cannot serialise table: excessively sparse array");
            for (var i = 1; i <= length; i++) Write(call, json.Append(i == 1 ? '[' : ','), table[i], depth);
            return json.Append(']');
        }
        json.Append('{');
        foreach (var (i, (key, value)) in pairs.Index())
        {
            Write(json.Append(i > 0 ? "," : ""), TextOf(key) ?? throw call.Error(
                $"Cannot serialise {key.TypeToString()}: table key must be a number or string"));
            Write(call, json.Append(':'), value, depth);
        }
        return json.Append('}');
    }

    private static StringBuilder Write(StringBuilder json, string text)
    {
        json.Append('"');
        foreach (var (i, c) in text.Index())
        {
            if (i % 4096 == 0) Budget.Reserve(json.Length);
            var escape = "\"\\/\b\f\n\r\t".IndexOf(c, StringComparison.Ordinal);
            _ = escape >= 0 ? json.Append('\\').Append("\"\\/bfnrt"[escape])
                : c is < ' ' or '\x7f' ? json.Append(null, $"\\u{(int)c:x4}")
                : json.Append(c);
        }
        return json.Append('"');
    }

    private static LuaValue Read(LuaCall call)
    {
        try
        {
            var json = new Utf8JsonReader(BytesOf(call.Text(0)), new() { MaxDepth = Deepest });
            json.Read();
            var value = Read(ref json);
            json.Read(); // fails if anything follows
            return value;
        }
        catch (JsonException e)
        {
            throw call.Error($"Expected value but found invalid token at character {e.BytePositionInLine + 1}");
        }
    }

    private static LuaValue Read(ref Utf8JsonReader json)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        Budget.Spend(1);
        switch (json.TokenType)
        {
            case JsonTokenType.StartArray or JsonTokenType.StartObject:
                var table = new LuaTable(0, 0);
                for (int i = 1, depth = json.CurrentDepth; json.Read() && json.CurrentDepth > depth; i++)
                    table[json.TokenType == JsonTokenType.PropertyName ? Name(ref json) : i] = Read(ref json);
                return table;
            case JsonTokenType.String: return Text(json.ValueSpan);
            case JsonTokenType.Number: return json.GetDouble();
            case JsonTokenType.Null: return Null;
            default: return json.GetBoolean();
        }

        static LuaValue Name(ref Utf8JsonReader json)
        {
            var name = Text(json.ValueSpan);
            json.Read();
            return name;
        }
    }

    /// <summary>Only the escapes are decoded: the reader would refuse bytes that are not UTF-8.</summary>
    private static string Text(ReadOnlySpan<byte> escaped) => Escapes().Replace(TextOf(escaped), escapes =>
    {
        Budget.Spend(1);
        return TextOf(Encoding.UTF8.GetBytes(JsonElement.Parse($"\"{escapes.Value}\"").GetString()!));
    });

    [GeneratedRegex(@"(?:\\u....|\\.)+")]
    private static partial Regex Escapes();
}
