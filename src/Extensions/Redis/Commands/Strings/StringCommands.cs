using System.Globalization;
using System.Text;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that read a string or modify it in place, such as GET, APPEND and INCR.</summary>
internal static class StringCommands
{
    private const NumberStyles Float =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    public static readonly RedisCommand[] All =
    [
        View("get", 2, (_, key) => RespReply.Bulk(key.String)),
        Each("mget", -2, Role.Read, GetOne, RespReply.Array),
        View("strlen", 2, (_, key) => key.Bytes.Length),
        View("getrange", 4, GetRange),
        View("substr", 4, GetRange),
        Edit("getdel", 2, GetAndDelete),
        Edit("append", 3, Append),
        Edit("setrange", 4, SetRange),
        Edit("incr", 2, call => Increment(call, 1)),
        Edit("decr", 2, call => Increment(call, -1)),
        Edit("incrby", 3, call => Increment(call, call.Integer(2))),
        Edit("decrby", 3, call => Increment(call, call.Integer(2) is > long.MinValue and var by
            ? -by
            : throw new CommandException("ERR decrement would overflow"))),
        Edit("incrbyfloat", 3, (call, key) =>
        {
            key.Update(Sum(key.String?.Bytes.ToArray(), call[2]));
            return RespReply.Bulk(key.String);
        }),
    ];

    /// <summary>
    /// Adds two numbers given as text, in decimal arithmetic with 17 places, so that 0.1 + 0.2 is 0.3 as in Redis.
    /// </summary>
    /// <param name="current">Null counts as 0.</param>
    public static byte[] Sum(byte[]? current, byte[] by)
    {
        current ??= [(byte)'0'];
        var (invariant, rough) = (CultureInfo.InvariantCulture, FloatOf(current) + FloatOf(by));
        if (!double.IsFinite(rough)) throw new CommandException("ERR increment would produce NaN or Infinity");
        return Encoding.ASCII.GetBytes(
            Math.Abs(rough) < 1e28 && decimal.TryParse(current, Float, invariant, out var one)
            && decimal.TryParse(by, Float, invariant, out var other)
                ? (decimal.Round(one + other, 17) is var sum && sum == 0 ? 0 : sum)
                    .ToString("0.#################", invariant)
                : rough.ToString("F0", invariant));
    }

    public static double FloatOf(byte[] text, string error = "ERR value is not a valid float") =>
        double.TryParse(text, Float, CultureInfo.InvariantCulture, out var number) && !double.IsNaN(number)
        && text[^1] > ' ' ? number
        : RedisCall.Quote(text).ToUpperInvariant() is "INF" or "+INF" or "-INF" ? double.PositiveInfinity
        : throw new CommandException(error);

    private static KeyStep GetOne(RedisCall call, int index) =>
        new(key => call.Hold(RespReply.Bulk(key.Kind == ValueKind.String ? key.String : null), "ask for fewer keys"));

    private static RespReply Append(RedisCall call, KeyDraft key) =>
        key.Append(new(call[2], Value.Binary)) is Outcome.Committed { Number: { } length }
            ? length
            : throw CommandException.TooLarge(call.Node.Limits.MaxValueBytes);

    private static RespReply GetAndDelete(RedisCall call, KeyDraft key)
    {
        var value = call.Afford(RespReply.Bulk(key.String));
        if (key.Exists) key.Delete();
        return value;
    }

    private static KeyStep GetRange(RedisCall call)
    {
        var (start, end) = (call.Integer(2), call.Integer(3));
        return new(key =>
        {
            var bytes = key.Bytes;
            var first = Math.Max(start < 0 ? bytes.Length + start : start, 0);
            var last = Math.Min(Math.Max(end < 0 ? bytes.Length + end : end, 0), bytes.Length - 1);
            var isEmpty = first > last || (start < 0 && end < 0 && start > end);
            // A copy, so that the reply does not keep the whole value in memory.
            return RespReply.Bulk(isEmpty ? [] : bytes[(int)first..((int)last + 1)].ToArray());
        });
    }

    private static KeyStep SetRange(RedisCall call)
    {
        var offset = call.Integer(2);
        if (offset < 0) throw new CommandException("ERR offset is out of range");
        return new(key => call[3].Length == 0 ? key.Bytes.Length : key.Overwrite(offset, call[3]));
    }

    /// <summary>
    /// Implements INCR and its variants with the store's native increment, so concurrent increments do not conflict.
    /// </summary>
    private static KeyStep Increment(RedisCall call, long by) =>
        new(key => SumOf(key.Increment(by)), Change.Increment(call.Node.Engine.Ids.Next(), by), SumOf);

    private static RespReply SumOf(Outcome result) => result switch
    {
        Outcome.Committed { Number: { } sum } => sum,
        Outcome.Overflow => throw CommandException.Overflow,
        _ => throw CommandException.NotAnInteger,
    };
}
