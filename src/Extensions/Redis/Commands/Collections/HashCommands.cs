using System.Globalization;
using OrleansKv.Redis.Wire;
using static OrleansKv.Engine.CollectionJson;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands on hashes. A hash is one value: each command reads all of it, and a change writes all.</summary>
internal static class HashCommands
{
    public static readonly RedisCommand[] All =
    [
        Edit("hset", -4, call => Set(call, added => added)),
        Edit("hmset", -4, call => Set(call, _ => RespReply.Ok)),
        Edit("hsetnx", 4, (call, key) => Altered(key, key.Hash.TryAdd(Spell(call[2]), Spell(call[3])) ? 1 : 0)),
        Edit("hdel", -3, (call, key) => Altered(key, Remove(key.Hash, call.From(2)))),
        Edit("hincrby", 4, Increment),
        Edit("hincrbyfloat", 4, AddFloat),
        View("hget", 3, (call, key) => RespReply.Spelled(Field(key, call[2]))),
        View("hmget", -3, (call, key) => RespReply.Array(
            call.From(2).Select(field => call.Hold(RespReply.Spelled(Field(key, field)), "ask for fewer fields")))),
        View("hgetall", 2, (_, key) => RespReply.Of(RespType.Map, Pairs(key.Hash))),
        View("hkeys", 2, (_, key) => RespReply.Array(key.Hash.Keys.Select(RespReply.Spelled))),
        View("hvals", 2, (_, key) => RespReply.Array(key.Hash.Values.Select(RespReply.Spelled))),
        View("hlen", 2, (_, key) => key.Hash.Count),
        View("hexists", 3, (call, key) => Field(key, call[2]) is not null),
        View("hstrlen", 3, (call, key) => BytesOf(Field(key, call[2]) ?? "").Length),
        View("hrandfield", -2, call => RandomPicks.Step(call, "WITHVALUES", key => [.. key.Hash.Keys], ValueOf)),
        View("hscan", -3, call => ScanCommands.Members(call, key => key.Hash.Keys, ValueOf)),
    ];

    private static string? Field(KeyDraft key, byte[] field) =>
        key.Hash.TryGetValue(Spell(field), out var value) ? value : null;

    private static RespReply ValueOf(KeyDraft key, string field) => RespReply.Spelled(key.Hash[field]);

    private static IEnumerable<RespReply> Pairs(IEnumerable<KeyValuePair<string, string>> fields) =>
        fields.SelectMany(field => new[] { RespReply.Spelled(field.Key), RespReply.Spelled(field.Value) });

    private static int Altered(KeyDraft key, int fields)
    {
        if (fields > 0) key.Altered(ValueKind.Hash);
        return fields;
    }

    /// <summary>
    /// Removes fields by rebuilding the hash in one pass, since each single removal would shift all later fields.
    /// </summary>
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
        key.Altered(ValueKind.Hash);
    }

    private static KeyStep Set(RedisCall call, Func<int, RespReply> reply) => call.Count % 2 == 1
        ? throw CommandException.Arity(call.Command.Name)
        : new(key =>
        {
            var before = key.Hash.Count;
            for (var i = 2; i < call.Count; i += 2) Set(key, call[i], Spell(call[i + 1]));
            return reply(key.Hash.Count - before);
        });

    private static KeyStep Increment(RedisCall call)
    {
        var by = call.Integer(3);
        return new(key =>
        {
            if (!RespParser.TryInteger(BytesOf(Field(key, call[2]) ?? "0"), out var number))
                throw new CommandException("ERR hash value is not an integer");
            var sum = (Int128)number + by;
            if (sum < long.MinValue || sum > long.MaxValue) throw CommandException.Overflow;
            Set(key, call[2], sum.ToString(CultureInfo.InvariantCulture));
            return (long)sum;
        });
    }

    private static KeyStep AddFloat(RedisCall call) =>
        double.IsInfinity(StringCommands.FloatOf(call[3]))
            ? throw new CommandException("ERR value is NaN or Infinity")
            : new(key =>
            {
                var current = BytesOf(Field(key, call[2]) ?? "0");
                StringCommands.FloatOf(current, "ERR hash value is not a float");
                var sum = StringCommands.Sum(current, call[3]);
                Set(key, call[2], Spell(sum));
                return RespReply.Bulk(sum);
            });
}
