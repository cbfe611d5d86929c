using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>SET with its options, and its variants such as SETNX, GETSET and MSET; also GETEX.</summary>
internal static class AssignCommands
{
    public static readonly RedisCommand[] All =
    [
        Edit("set", -3, call => Set(call, call.Value(2), Options.Of(call, 3))),
        Edit("getset", 3, call => Set(call, call.Value(2), new(Get: true))),
        Edit("setex", 4, call => Set(call, call.Value(3), new(Expiry: ExpiryOf(call, 2, "EX")))),
        Edit("psetex", 4, call => Set(call, call.Value(3), new(Expiry: ExpiryOf(call, 2, "PX")))),
        Edit("setnx", 3, call => Set(call, call.Value(2), new("NX"), isSet => isSet)),
        Edit("upd", 3, Update),
        Each("mset", -3, Role.Write, (call, i) => Set(call, call.Value(2 + (2 * i)), default), _ => RespReply.Ok) with
        {
            Keys = KeyPlaces.Pairs,
        },
        Edit("msetnx", -3, KeyPlaces.Pairs, (call, keys) => SetAll(call, keys, 1, new("NX"))),
        Edit("msetex", -4, CountedPairs, SetAll),
        Edit("getex", -2, GetAndExpire) with { Settles = call => call.Count == 2 },
    ];

    /// <param name="replyOf">Builds the reply from whether the value was set. By default, OK or a null reply.</param>
    private static KeyStep Set(RedisCall call, Value value, Options options, Func<bool, RespReply>? replyOf = null)
    {
        replyOf ??= isSet => isSet ? RespReply.Ok : RespReply.Null;
        var step = new KeyStep(key =>
        {
            var before = options.Get ? call.Afford(RespReply.Bulk(key.String)) : null;
            var isSet = TrySet(key, value, options);
            return before ?? replyOf(isSet);
        });
        if (options.Get || options.KeepsExpiry || options.Comparison is not null || options.Expiry == KeyExpiry.Past)
            return step;
        var condition = options.If switch { "NX" => Condition.Absent, "XX" => Condition.Exists, _ => default };
        return step with
        {
            Shortcut = options.Expiry.On(Change.Set(call.Node.Engine.Ids.Next(), value, condition)),
            Reply = result => replyOf(result is Outcome.Committed),
        };
    }

    private static KeyStep Update(RedisCall call)
    {
        var value = call.Value(2);
        return new(key =>
        {
            if (!key.Exists) throw CommandException.NoSuchKey;
            key.Update(value.Bytes);
            return RespReply.Ok;
        });
    }

    private static bool TrySet(KeyDraft key, Value value, Options options)
    {
        var holds = (options.If is null || key.Exists == (options.If == "XX"))
            && (options.Comparison is null || key.Has(options.Operand!) == (options.Comparison == "IFEQ"));
        if (!holds) return false;
        key.Set(value);
        if (!options.KeepsExpiry) key.Expire(options.Expiry);
        return true;
    }

    private static IEnumerable<int> CountedPairs(RedisCall call) =>
        call.Integer(1, 1, "ERR invalid numkeys value") is var count && count <= (call.Count - 2) / 2
            ? Enumerable.Range(1, (int)count).Select(pair => 2 * pair)
            : throw new CommandException("ERR wrong number of key-value pairs");

    private static RespReply SetAll(RedisCall call, KeyDraft[] keys) =>
        Options.Of(call, 2 + (2 * keys.Length)) is { Get: false, Comparison: null } options
            ? SetAll(call, keys, 2, options)
            : throw CommandException.Syntax;

    /// <param name="first">The index of the argument that holds the first key.</param>
    private static RespReply SetAll(RedisCall call, KeyDraft[] keys, int first, Options options)
    {
        Value[] values = [.. keys.Select((_, i) => call.Value(first + 1 + (2 * i)))];
        if (options.If is not null && keys.Any(key => key.Exists != (options.If == "XX"))) return 0;
        foreach (var (key, value) in keys.Zip(values)) TrySet(key, value, options with { If = null });
        return 1;
    }

    private static KeyStep GetAndExpire(RedisCall call)
    {
        var (unit, at) = ((string?)null, 0);
        for (var i = 2; i < call.Count; i++)
        {
            var word = call.Word(i);
            if (IsUnit(word) && i + 1 < call.Count) at = ++i;
            else if (word != "PERSIST") throw CommandException.Syntax;
            unit = OnlyOne(unit, word);
        }
        return new(key =>
        {
            var value = call.Afford(RespReply.Bulk(key.String));
            if (key.Exists && unit is not null) key.Expire(at == 0 ? default : ExpiryOf(call, at, unit));
            return value;
        });
    }

    private static bool IsUnit(string word) => word is "EX" or "PX" or "EXAT" or "PXAT";

    /// <summary>
    /// Returns an option, or throws if a different one of the same group came earlier. Repeating an option is allowed.
    /// </summary>
    private static string OnlyOne(string? earlier, string word) =>
        earlier is null || earlier == word ? word : throw CommandException.Syntax;

    private static KeyExpiry ExpiryOf(RedisCall call, int index, string unit) => call.Integer(index) is > 0 and var time
        ? ExpiryCommands.ExpiryOf(call, time, inSeconds: unit[0] == 'E', isDuration: unit.Length == 2)
        : throw ExpiryCommands.Invalid(call);

    /// <summary>The parsed options of SET.</summary>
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
