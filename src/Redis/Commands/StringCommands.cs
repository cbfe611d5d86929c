using System.Globalization;
using System.Text;
using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that read a string, or build on it.</summary>
internal static class StringCommands
{
    private const NumberStyles Float =
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent;

    public static readonly RedisCommand[] All =
    [
        new("get", 2, Role.Read, call => call.ViewAsync(key => RespReply.Bulk(key.String))),
        new("mget", -2, Role.Read, GetManyAsync, KeyPlaces.All),
        new("strlen", 2, Role.Read, call => call.ViewAsync(key => BytesOf(key).Length)),
        new("getrange", 4, Role.Read, GetRangeAsync),
        new("substr", 4, Role.Read, GetRangeAsync),
        new("getdel", 2, Role.Write, call => call.EditAsync(key => GetAndDelete(call, key))),
        new("append", 3, Role.Write, call => call.EditAsync(key => Splice(call, key, BytesOf(key).Length, call[2]))),
        new("setrange", 4, Role.Write, SetRangeAsync),
        new("incr", 2, Role.Write, call => IncrementAsync(call, 1)),
        new("decr", 2, Role.Write, call => IncrementAsync(call, -1)),
        new("incrby", 3, Role.Write, call => IncrementAsync(call, call.Integer(2))),
        new("decrby", 3, Role.Write, call => IncrementAsync(call, call.Integer(2) is > long.MinValue and var by
            ? -by
            : throw new CommandException("ERR decrement would overflow"))),
        new("incrbyfloat", 3, Role.Write, call => call.EditAsync(key =>
        {
            key.Set(call.Node.Keys.ValueOf(Sum(key.String?.Bytes.ToArray(), call[2])));
            return RespReply.Bulk(key.String);
        })),
    ];

    /// <summary>Adds in decimal, to 17 places: like Redis, it gives 0.3 for 0.1 and 0.2.</summary>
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

    private static ReadOnlyMemory<byte> BytesOf(KeyDraft key) => key.String?.Bytes ?? default;

    private static async ValueTask<RespReply> GetManyAsync(RedisCall call) =>
        RespReply.Array(await call.EachAsync(call.Keys, async key =>
        {
            var value = (await call.Node.Keys.ReadAsync(key))?.Value;
            var isString = CollectionJson.TypeOf(value) == RedisType.String;
            return call.Hold(RespReply.Bulk(isString ? value : null), "ask for fewer keys");
        }));

    private static RespReply GetAndDelete(RedisCall call, KeyDraft key)
    {
        var value = call.Afford(RespReply.Bulk(key.String));
        if (key.Exists) key.Delete();
        return value;
    }

    private static ValueTask<RespReply> GetRangeAsync(RedisCall call)
    {
        var (start, end) = (call.Integer(2), call.Integer(3));
        return call.ViewAsync(key =>
        {
            var bytes = BytesOf(key);
            var first = Math.Max(start < 0 ? bytes.Length + start : start, 0);
            var last = Math.Min(Math.Max(end < 0 ? bytes.Length + end : end, 0), bytes.Length - 1);
            var isEmpty = first > last || (start < 0 && end < 0 && start > end);
            // A copy, so that the reply does not keep the whole value in memory.
            return RespReply.Bulk(isEmpty ? [] : bytes[(int)first..((int)last + 1)].ToArray());
        });
    }

    private static ValueTask<RespReply> SetRangeAsync(RedisCall call)
    {
        var offset = call.Integer(2);
        if (offset < 0) throw new CommandException("ERR offset is out of range");
        return call.EditAsync(key => call[3].Length == 0 ? BytesOf(key).Length : Splice(call, key, offset, call[3]));
    }

    /// <returns>The new length.</returns>
    private static RespReply Splice(RedisCall call, KeyDraft key, long offset, byte[] part)
    {
        var before = BytesOf(key);
        call.Node.Keys.CheckLength(offset);
        var after = new byte[Math.Max(before.Length, offset + part.Length)];
        before.CopyTo(after);
        part.CopyTo(after, offset);
        key.Set(call.Node.Keys.ValueOf(after));
        return after.Length;
    }

    /// <summary>The store adds by itself, so increments never compete.</summary>
    private static async ValueTask<RespReply> IncrementAsync(RedisCall call, long by)
    {
        var result = await call.Node.Editor.WriteAsync(call.Key, Change.Increment(call.Node.Keys.NextId(), by));
        if (result is WriteResult.Committed { Number: { } sum }) return sum;
        if (result is WriteResult.Overflow) throw CommandException.Overflow;
        return await call.ViewAsync(key => throw (key.Type is RedisType.Hash or RedisType.List
            ? CommandException.WrongType
            : CommandException.NotAnInteger));
    }
}
