using System.Text;
using static OrleansKv.Redis.Lua.LuaCall;

namespace OrleansKv.Redis.Lua;

/// <summary>The library 'cjson', with its default settings. Strings are bytes, and need not be UTF-8.</summary>
internal static class LuaJson
{
    public const int Deepest = 1000;
    public const string Escaped = "\"\\/\b\f\n\r\t";
    public const string Escapes = "\"\\/bfnrt";

    public static readonly LuaTable Library = NewLibrary(
        "new", "decode_array_with_array_mt", "decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers",
        "encode_keep_buffer", "encode_max_depth", "encode_number_precision", "encode_sparse_array");

    private static LuaTable NewLibrary(params string[] missing)
    {
        var cjson = new LuaTable
        {
            ["_NAME"] = "cjson",
            ["_VERSION"] = "2.1.0",
            ["decode"] = Unary(call => new LuaJsonReader(call, call.Text(0)).Read()),
            ["encode"] = Unary(call => Write(call, new(), call[0], 1).ToString()),
            ["null"] = LuaValue.Null,
        };
        foreach (var name in missing) cjson[name] = Missing($"cjson.{name}");
        return cjson;
    }

    private static LuaValue Unary(Func<LuaCall, LuaValue> body) =>
        Function(call => call.Count == 1 ? body(call) : throw call.Bad(0, "expected 1 argument"));

    private static StringBuilder Write(LuaCall call, StringBuilder json, LuaValue value, int depth)
    {
        call.Budget.Reserve(json.Length);
        return value switch
        {
            { String: { } text } => WriteString(call, json, text),
            { Table: { } table } when depth <= Deepest => WriteTable(call, json, table, depth + 1),
            { Table: not null } => throw call.Error($"Cannot serialise, excessive nesting ({depth})"),
            { Reference: LuaFunction } => throw call.Error("Cannot serialise function: type not supported"),
            { IsNumber: false, IsBoolean: false } => json.Append("null"),
            _ when double.IsFinite(value.Number) => json.Append(value.ToString()),
            _ => throw call.Error("Cannot serialise number: must not be NaN or Inf"),
        };
    }

    private static StringBuilder WriteTable(LuaCall call, StringBuilder json, LuaTable table, int depth)
    {
        if (ArrayLength(call, table) is { } length)
        {
            json.Append('[');
            for (var i = 1; i <= length; i++) Write(call, json.Append(i > 1 ? "," : ""), table[i], depth);
            return json.Append(']');
        }
        json.Append('{');
        foreach (var (i, (key, value)) in table.Pairs().Index())
        {
            json.Append(i > 0 ? "," : "");
            if (key.IsNumber) Write(call, json.Append('"'), key, depth).Append('"');
            else if (key.String is { } name) WriteString(call, json, name);
            else throw call.Error($"Cannot serialise {key.TypeName}: table key must be a number or string");
            Write(call, json.Append(':'), value, depth);
        }
        return json.Append('}');
    }

    /// <returns>Null if the table is written as an object.</returns>
    private static int? ArrayLength(LuaCall call, LuaTable table)
    {
        if (call.Lua.Metamethod(table, "__is_cjson_array").IsTrue) return table.Length;
        var (highest, count) = (0, 0);
        foreach (var (key, _) in table.Pairs())
        {
            if (!key.IsNumber || key.Number < 1 || double.Floor(key.Number) != key.Number) return null;
            // Mimic an integer overflow in Redis' cjson, which makes a table keyed by large timestamps encode as an
            // object.
            if (key.Number > highest) highest = key.Number <= int.MaxValue ? (int)key.Number : int.MinValue;
            count++;
        }
        if (highest > 10 && highest > 2 * count) throw call.Error("Cannot serialise table: excessively sparse array");
        return highest > 0 ? highest : null;
    }

    private static StringBuilder WriteString(LuaCall call, StringBuilder json, string text)
    {
        json.Append('"');
        for (var i = 0; i < text.Length; i++)
        {
            if (i % 4096 == 0) call.Budget.Reserve(json.Length);
            _ = Escaped.IndexOf(text[i]) is >= 0 and var escape ? json.Append('\\').Append(Escapes[escape])
                : text[i] is < ' ' or '\x7f' ? json.Append(null, $"\\u{(int)text[i]:x4}")
                : json.Append(text[i]);
        }
        return json.Append('"');
    }
}
