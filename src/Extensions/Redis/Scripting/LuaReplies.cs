using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Lua.LuaValue;

namespace OrleansKv.Redis.Scripting;

/// <summary>Converts between replies and the values of Lua, as Redis does.</summary>
internal sealed class LuaReplies(ScriptBudget budget)
{
    /// <summary>
    /// The deepest nesting of a reply. Replies are written recursively, and a Lua table may contain itself.
    /// </summary>
    private const int Deepest = 100;

    /// <summary>
    /// Whether the script has chosen RESP3 with redis.setresp. This is independent of the connection's protocol.
    /// </summary>
    public bool IsResp3 { get; set; }

    public static LuaTable Field(string name, LuaValue value) => new(0, 1) { [name] = value };

    public static RespReply Error(string text) =>
        RespReply.Line(RespType.Error, BytesOf(UpToZero(text).TrimEnd('\r', '\n')));

    public LuaValue ValueOf(RespReply reply)
    {
        budget.Reserve(reply.Bytes.Length);
        var (text, items) = (TextOf(reply.Bytes.Span), reply.Items.Select(ValueOf));
        return reply.Type switch
        {
            RespType.Status => Field("ok", text),
            RespType.Error => new LuaTable { ["err"] = text, ["ignore_error_stats_update"] = true },
            RespType.Integer => reply.Number,
            RespType.Null or RespType.NullArray => IsResp3 ? Nil : false,
            RespType.Double when IsResp3 => Field("double", LuaNumbers.Parse(text)!.Value),
            RespType.Verbatim when IsResp3 =>
                Field("verbatim_string", new LuaTable { ["string"] = text, ["format"] = "txt" }),
            RespType.Bulk or RespType.Verbatim or RespType.Double => text,
            RespType.Map when IsResp3 => Field("map", TableOf(items.Chunk(2).Select(pair => (pair[0], pair[1])))),
            RespType.Set when IsResp3 => Field("set", TableOf(items.Select(item => (item, (LuaValue)true)))),
            _ => LuaTable.ListOf([.. items]),
        };
    }

    public RespReply ReplyOf(LuaValue value, int depth = 0)
    {
        budget.Spend();
        return value switch
        {
            { String: { } text } => RespReply.Bulk(BytesOf(text)),
            { IsNumber: true } => LuaNumbers.Truncate(value.Number),
            { IsBoolean: true } when IsResp3 => RespReply.Boolean(value.IsTrue),
            { IsBoolean: true, IsTrue: true } => 1,
            { Table: { } table } when depth < Deepest => ReplyOfTable(table, depth + 1),
            { Table: not null } => RespReply.Error("ERR reached lua stack limit"),
            _ => RespReply.Null,
        };
    }

    private static LuaTable TableOf(IEnumerable<(LuaValue Key, LuaValue Value)> pairs)
    {
        var table = new LuaTable();
        foreach (var (key, value) in pairs) table[key] = value;
        return table;
    }

    private RespReply ReplyOfTable(LuaTable table, int depth)
    {
        if (table["err"].String is { } error) return Error(error);
        if (table["ok"].String is { } status) return RespReply.Line(RespType.Status, BytesOf(UpToZero(status)));
        if (table["double"] is { IsNumber: true } score) return RespReply.Double(score.Number);
        if (table["big_number"].String is not null) throw LuaCall.NotSupported("big_number");
        if (table["verbatim_string"].Table is not null) throw LuaCall.NotSupported("verbatim_string");
        if (table["map"].Table is { } map)
            return Of(RespType.Map, map.Pairs().SelectMany(pair => new[] { pair.Key, pair.Value }));
        if (table["set"].Table is { } set) return Of(RespType.Set, set.Pairs().Select(pair => pair.Key));
        return Of(RespType.Array, table.Items());

        RespReply Of(RespType type, IEnumerable<LuaValue> items) =>
            RespReply.Of(type, items.Select(item => ReplyOf(item, depth)));
    }
}
