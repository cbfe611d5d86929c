using System.Globalization;
using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Keys.CollectionJson;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands on hashes. A hash is one value: each command reads all of it, and a change writes all.</summary>
internal static class HashCommands
{
    public static readonly RedisCommand[] All =
    [
        new("hset", -4, Role.Write, call => SetAsync(call, added => added)),
        new("hmset", -4, Role.Write, call => SetAsync(call, _ => RespReply.Ok)),
        new("hsetnx", 4, Role.Write, call => call.EditAsync(key =>
            Altered(key, key.Hash.TryAdd(Spell(call[2]), Spell(call[3])) ? 1 : 0))),
        new("hdel", -3, Role.Write, call => call.EditAsync(key => Altered(key, Remove(key.Hash, call.From(2))))),
        new("hincrby", 4, Role.Write, IncrementAsync),
        new("hincrbyfloat", 4, Role.Write, AddFloatAsync),
        new("hget", 3, Role.Read, call => call.ViewAsync(key => ReplyOf(Field(key, call[2])))),
        new("hmget", -3, Role.Read, call => call.ViewAsync(key => RespReply.Array(
            call.From(2).Select(field => call.Hold(ReplyOf(Field(key, field)), "ask for fewer fields"))))),
        new("hgetall", 2, Role.Read, call => call.ViewAsync(key => RespReply.Of(RespType.Map, Pairs(key.Hash)))),
        new("hkeys", 2, Role.Read, call => call.ViewAsync(key => RespReply.Array(key.Hash.Keys.Select(ReplyOf)))),
        new("hvals", 2, Role.Read, call => call.ViewAsync(key => RespReply.Array(key.Hash.Values.Select(ReplyOf)))),
        new("hlen", 2, Role.Read, call => call.ViewAsync(key => key.Hash.Count)),
        new("hexists", 3, Role.Read, call => call.ViewAsync(key => Field(key, call[2]) is not null)),
        new("hstrlen", 3, Role.Read, call => call.ViewAsync(key => BytesOf(Field(key, call[2]) ?? "").Length)),
        new("hscan", -3, Role.Read, ScanAsync),
    ];

    private static string? Field(KeyDraft key, byte[] field) =>
        key.Hash.TryGetValue(Spell(field), out var value) ? value : null;

    private static IEnumerable<RespReply> Pairs(IEnumerable<KeyValuePair<string, string>> fields) =>
        fields.SelectMany(field => new[] { ReplyOf(field.Key), ReplyOf(field.Value) });

    private static int Altered(KeyDraft key, int fields)
    {
        if (fields > 0) key.Altered(RedisType.Hash);
        return fields;
    }

    /// <summary>In one pass: removing a single field moves all that follow it.</summary>
    private static int Remove(OrderedDictionary<string, string> hash, IEnumerable<byte[]> fields)
    {
        var removed = fields.Select(Spell).Where(hash.ContainsKey).ToHashSet();
        if (removed.Count == 0) return 0;
        var kept = hash.Where(field => !removed.Contains(field.Key)).ToArray();
        hash.Clear();
        foreach (var (field, value) in kept) hash.Add(field, value);
        return removed.Count;
    }

    private static void Set(KeyDraft key, byte[] field, string value)
    {
        key.Hash[Spell(field)] = value;
        key.Altered(RedisType.Hash);
    }

    private static ValueTask<RespReply> SetAsync(RedisCall call, Func<int, RespReply> reply) => call.Count % 2 == 1
        ? throw CommandException.Arity(call.Command.Name)
        : call.EditAsync(key =>
        {
            var before = key.Hash.Count;
            for (var i = 2; i < call.Count; i += 2) Set(key, call[i], Spell(call[i + 1]));
            return reply(key.Hash.Count - before);
        });

    private static ValueTask<RespReply> IncrementAsync(RedisCall call)
    {
        var by = call.Integer(3);
        return call.EditAsync(key =>
        {
            if (!RespParser.TryInteger(BytesOf(Field(key, call[2]) ?? "0"), out var number))
                throw new CommandException("ERR hash value is not an integer");
            var sum = (Int128)number + by;
            if (sum < long.MinValue || sum > long.MaxValue) throw CommandException.Overflow;
            Set(key, call[2], sum.ToString(CultureInfo.InvariantCulture));
            return (long)sum;
        });
    }

    private static ValueTask<RespReply> AddFloatAsync(RedisCall call) =>
        double.IsInfinity(StringCommands.FloatOf(call[3]))
            ? throw new CommandException("ERR value is NaN or Infinity")
            : call.EditAsync(key =>
            {
                var current = BytesOf(Field(key, call[2]) ?? "0");
                StringCommands.FloatOf(current, "ERR hash value is not a float");
                var sum = StringCommands.Sum(current, call[3]);
                Set(key, call[2], Spell(sum));
                return RespReply.Bulk(sum);
            });

    /// <summary>Everything comes in the first page, as from a small hash of Redis.</summary>
    private static ValueTask<RespReply> ScanAsync(RedisCall call)
    {
        ScanCommands.CursorOf(call, 2);
        return call.ViewAsync(key =>
        {
            if (key.Hash.Count == 0) return RespReply.Array(RespReply.Bulk("0"), RespReply.Array());
            var (pattern, _, _, hasValues) = ScanCommands.OptionsOf(call, 3);
            var fields = key.Hash.Where(field => pattern.Matches(BytesOf(field.Key)));
            return RespReply.Array(
                RespReply.Bulk("0"),
                RespReply.Array(hasValues ? Pairs(fields) : fields.Select(field => ReplyOf(field.Key))));
        });
    }
}
