using Lua;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Scripting.LuaCall;

namespace OrleansKv.Redis.Scripting;

/// <summary>Converts between replies and the values of Lua, as Redis does.</summary>
/// <remarks>"isResp3" is the script's choice by redis.setresp, not the protocol of its connection.</remarks>
internal static class LuaReplies
{
    /// <summary>Whatever writes a reply descends into it, and a table may contain itself.</summary>
    private const int Deepest = 100;

    public static LuaTable Field(string name, LuaValue value) => new(0, 1) { [name] = value };

    public static LuaValue ValueOf(RespReply reply, bool isResp3)
    {
        Budget.Spend(1, reply.Bytes.Length);
        var (text, items) = (TextOf(reply.Bytes.Span), Array.ConvertAll(reply.Items, item => ValueOf(item, isResp3)));
        return reply.Type switch
        {
            RespType.Status => Field("ok", text),
            RespType.Error => Field("err", text),
            RespType.Integer => reply.Number,
            RespType.Null or RespType.NullArray => isResp3 ? LuaValue.Nil : false,
            RespType.Double when isResp3 => Field("double", LuaNumbers.Parse(text)!.Value),
            RespType.Bulk or RespType.Verbatim or RespType.Double => text,
            RespType.Map when isResp3 => Field("map", MapOf(items.Chunk(2))),
            RespType.Set when isResp3 => Field("set", MapOf(items.Select(item => new[] { item, true }))),
            _ => ListOf(items),
        };
    }

    public static RespReply ReplyOf(LuaValue value, bool isResp3, int depth = 0)
    {
        Budget.Spend(1);
        return value.Type switch
        {
            LuaValueType.String => RespReply.Bulk(BytesOf(value.Read<string>())),
            // What does not fit becomes the lowest integer, as on the processors that Redis usually runs on.
            LuaValueType.Number => double.Abs(value.Read<double>()) < long.MaxValue
                ? (long)value.Read<double>()
                : long.MinValue,
            LuaValueType.Boolean when isResp3 => RespReply.Boolean(value.ToBoolean()),
            LuaValueType.Boolean when value.ToBoolean() => 1,
            LuaValueType.Table when depth < Deepest => ReplyOf(value.Read<LuaTable>(), isResp3, depth + 1),
            LuaValueType.Table => RespReply.Error("ERR reached lua stack limit"),
            _ => RespReply.Null,
        };
    }

    private static RespReply ReplyOf(LuaTable table, bool isResp3, int depth)
    {
        if (table["err"].TryRead<string>(out var error)) return RespReply.Line(RespType.Error, BytesOf(error));
        if (table["ok"].TryRead<string>(out var status)) return RespReply.Line(RespType.Status, BytesOf(status));
        if (table["double"] is { Type: LuaValueType.Number } number) return RespReply.Double(number.Read<double>());
        if (table["map"].TryRead<LuaTable>(out var map))
            return Of(RespType.Map, map.SelectMany(pair => new[] { pair.Key, pair.Value }));
        if (table["set"].TryRead<LuaTable>(out var set)) return Of(RespType.Set, set.Select(pair => pair.Key));
        return Of(RespType.Array, Enumerable.Range(1, int.MaxValue).Select(i => table[i])
            .TakeWhile(item => item.Type != LuaValueType.Nil));

        RespReply Of(RespType type, IEnumerable<LuaValue> items) =>
            RespReply.Of(type, items.Select(item => ReplyOf(item, isResp3, depth)));
    }

    private static LuaTable MapOf(IEnumerable<LuaValue[]> pairs)
    {
        var map = new LuaTable();
        foreach (var pair in pairs) map[pair[0]] = pair[1];
        return map;
    }
}
