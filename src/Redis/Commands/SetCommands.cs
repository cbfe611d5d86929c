using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>SET with its options, and the commands that are SET with some of them.</summary>
internal static class SetCommands
{
    public static readonly RedisCommand[] All =
    [
        new("set", -3, Role.Write, call => SetAsync(call, call.Value(2), Options.Of(call, 3))),
        new("getset", 3, Role.Write, call => SetAsync(call, call.Value(2), new(Get: true))),
        new("setex", 4, Role.Write, call => SetAsync(call, call.Value(3), new(Expiry: ExpiryOf(call, 2, "EX")))),
        new("psetex", 4, Role.Write, call => SetAsync(call, call.Value(3), new(Expiry: ExpiryOf(call, 2, "PX")))),
        new("setnx", 3, Role.Write, async call => await SetAsync(call, call.Value(2), new("NX")) == RespReply.Ok),
        new("upd", 3, Role.Write, async call => await SetAsync(call, call.Value(2), new("XX")) == RespReply.Ok
            ? RespReply.Ok
            : throw CommandException.NoSuchKey),
        new("mset", -3, Role.Write, SetManyAsync, KeyPlaces.Pairs),
        new("getex", -2, Role.Write, GetAndExpireAsync),
    ];

    private static async ValueTask<RespReply> SetAsync(RedisCall call, Value value, Options options)
    {
        if (options.Get || options.KeepsExpiry || options.Comparison is not null || options.Expiry == KeyExpiry.Past)
            return await call.EditAsync(key => Set(call, key, value, options));
        // The store's own condition also holds for a value that is overdue; a read lets that expire.
        if (options.If == "XX" && await call.Node.Keys.ReadAsync(call.Key) is null) return RespReply.Null;
        var condition = options.If switch { "NX" => Condition.Absent, "XX" => Condition.Exists, _ => default };
        var change = options.Expiry.On(Change.Set(call.Node.Keys.NextId(), value, condition));
        return await call.WriteAsync(call.Key, change) ? RespReply.Ok : RespReply.Null;
    }

    private static RespReply Set(RedisCall call, KeyDraft key, Value value, Options options)
    {
        var before = options.Get ? call.Afford(RespReply.Bulk(key.String)) : null;
        var holds = (options.If is null || key.Exists == (options.If == "XX"))
            && (options.Comparison is null || key.Has(options.Operand!) == (options.Comparison == "IFEQ"));
        if (!holds) return before ?? RespReply.Null;
        key.Set(value);
        if (!options.KeepsExpiry) key.Expire(options.Expiry);
        return before ?? RespReply.Ok;
    }

    private static async ValueTask<RespReply> SetManyAsync(RedisCall call)
    {
        // All values are checked before one is written, and the last value of a key counts.
        var values = new Dictionary<Key, Value>();
        for (var i = 0; i < call.Keys.Length; i++) values[call.Keys[i]] = call.Value(2 + (2 * i));
        await call.EachAsync(
            values.ToArray(), pair => call.WriteAsync(pair.Key, Change.Set(call.Node.Keys.NextId(), pair.Value)));
        return RespReply.Ok;
    }

    private static ValueTask<RespReply> GetAndExpireAsync(RedisCall call)
    {
        var (unit, at) = ((string?)null, 0);
        for (var i = 2; i < call.Count; i++)
        {
            var word = call.Word(i);
            if (IsUnit(word) && i + 1 < call.Count) at = ++i;
            else if (word != "PERSIST") throw CommandException.Syntax;
            unit = OnlyOne(unit, word);
        }
        return call.EditAsync(key =>
        {
            var value = call.Afford(RespReply.Bulk(key.String));
            if (key.Exists && unit is not null) key.Expire(at == 0 ? default : ExpiryOf(call, at, unit));
            return value;
        });
    }

    private static bool IsUnit(string word) => word is "EX" or "PX" or "EXAT" or "PXAT";

    /// <summary>An option may be repeated, but excludes the others of its group.</summary>
    private static string OnlyOne(string? earlier, string word) =>
        earlier is null || earlier == word ? word : throw CommandException.Syntax;

    private static KeyExpiry ExpiryOf(RedisCall call, int index, string unit) => call.Integer(index) is > 0 and var time
        ? ExpiryCommands.ExpiryOf(call, time, inSeconds: unit[0] == 'E', isDuration: unit.Length == 2)
        : throw ExpiryCommands.Invalid(call);

    /// <param name="If">NX or XX.</param>
    /// <param name="Comparison">IFEQ or IFNE, with <paramref name="Operand"/>. NX or XX may follow it.</param>
    private readonly record struct Options(
        string? If = null, string? Comparison = null, byte[]? Operand = null, bool Get = false,
        KeyExpiry Expiry = default, bool KeepsExpiry = false)
    {
        public static Options Of(RedisCall call, int first)
        {
            var (options, unit, at) = (default(Options), (string?)null, 0);
            for (var i = first; i < call.Count; i++)
            {
                var (word, hasOperand) = (call.Word(i), i + 1 < call.Count);
                if (word == "GET") options = options with { Get = true };
                else if (word is "NX" or "XX") options = options with { If = OnlyOne(options.If, word) };
                else if (word is "IFEQ" or "IFNE" && hasOperand && options.If is null)
                    options = options with { Comparison = OnlyOne(options.Comparison, word), Operand = call[++i] };
                else if (word is "IFDEQ" or "IFDNE" && hasOperand) throw KeyCommands.NoDigests(word);
                else if (word == "KEEPTTL") unit = OnlyOne(unit, word);
                else if (IsUnit(word) && hasOperand) (unit, at) = (OnlyOne(unit, word), ++i);
                else throw CommandException.Syntax;
            }
            return options with
            {
                Expiry = at == 0 ? default : ExpiryOf(call, at, unit!),
                KeepsExpiry = unit == "KEEPTTL",
            };
        }
    }
}
