using OrleansKv.Redis.Wire;
using static OrleansKv.Engine.CollectionJson;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands on lists. A list is one value: each command reads all of it, and a change writes all.</summary>
internal static class ListCommands
{
    private const string NotPositive = "ERR value is out of range, must be positive";

    public static readonly RedisCommand[] All =
    [
        Edit("lpush", -3, (call, key) => Push(call, key, atHead: true)),
        Edit("rpush", -3, (call, key) => Push(call, key, atHead: false)),
        Edit("lpushx", -3, (call, key) => key.Exists ? Push(call, key, atHead: true) : 0),
        Edit("rpushx", -3, (call, key) => key.Exists ? Push(call, key, atHead: false) : 0),
        Edit("lpop", -2, call => Pop(call, atHead: true)),
        Edit("rpop", -2, call => Pop(call, atHead: false)),
        Edit("lset", 4, Set),
        Edit("linsert", 5, Insert),
        Edit("lrem", 4, Remove),
        Edit("ltrim", 4, Trim),
        View("llen", 2, (_, key) => key.List.Count),
        View("lindex", 3, (call, key) => RespReply.Spelled(
            key.List.Count > 0 && IndexIn(key.List, call.Integer(2)) is { } index ? key.List[index] : null)),
        View("lrange", 4, Range),
    ];

    private static int? IndexIn(List<string> list, long index) =>
        index < -list.Count || index >= list.Count ? null : (int)(index < 0 ? list.Count + index : index);

    /// <summary>Both ends belong to a range, and negative ones count from the tail.</summary>
    private static (int First, int Count) RangeIn(List<string> list, long start, long end)
    {
        var first = Math.Max(start < 0 ? list.Count + start : start, 0);
        var last = Math.Min(end < 0 ? list.Count + end : end, list.Count - 1);
        return first > last ? (0, 0) : ((int)first, (int)(last - first + 1));
    }

    private static int Push(RedisCall call, KeyDraft key, bool atHead)
    {
        var elements = call.From(2).Select(Spell);
        key.List.InsertRange(atHead ? 0 : key.List.Count, (atHead ? elements.Reverse() : elements).ToArray());
        key.Altered(ValueKind.List);
        return key.List.Count;
    }

    private static KeyStep Pop(RedisCall call, bool atHead)
    {
        if (call.Count > 3) throw CommandException.Arity(call.Command.Name);
        long? wanted = call.Count == 3 ? call.Integer(2, NotPositive) : null;
        if (wanted < 0) throw new CommandException(NotPositive);
        return new(key =>
        {
            var list = key.List;
            if (list.Count == 0) return wanted is null ? RespReply.Null : RespReply.NullArray;
            var count = (int)Math.Min(wanted ?? 1, list.Count);
            var popped = list.GetRange(atHead ? 0 : list.Count - count, count);
            if (!atHead) popped.Reverse();
            var reply = call.Afford(
                wanted is null ? RespReply.Spelled(popped[0]) : RespReply.Array(popped.Select(RespReply.Spelled)));
            list.RemoveRange(atHead ? 0 : list.Count - count, count);
            if (count > 0) key.Altered(ValueKind.List);
            return reply;
        });
    }

    private static RespReply Set(RedisCall call, KeyDraft key)
    {
        if (key.List.Count == 0) throw CommandException.NoSuchKey;
        var index = IndexIn(key.List, call.Integer(2)) ?? throw new CommandException("ERR index out of range");
        key.List[index] = Spell(call[3]);
        key.Altered(ValueKind.List);
        return RespReply.Ok;
    }

    private static KeyStep Insert(RedisCall call)
    {
        var offset = call.Word(2) switch { "BEFORE" => 0, "AFTER" => 1, _ => throw CommandException.Syntax };
        return new(key =>
        {
            if (key.List.IndexOf(Spell(call[3])) is not (>= 0 and var pivot)) return key.Exists ? -1 : 0;
            key.List.Insert(pivot + offset, Spell(call[4]));
            key.Altered(ValueKind.List);
            return key.List.Count;
        });
    }

    private static KeyStep Remove(RedisCall call)
    {
        var (count, element) = (call.Integer(2), Spell(call[3]));
        var most = count is 0 or long.MinValue ? long.MaxValue : Math.Abs(count);
        return new(key =>
        {
            var (list, seen) = (key.List, 0L);
            var skipped = count < 0 ? Math.Max(list.Count(other => other == element) - most, 0) : 0;
            var removed = list.RemoveAll(other => other == element && ++seen > skipped && seen - skipped <= most);
            if (removed > 0) key.Altered(ValueKind.List);
            return removed;
        });
    }

    private static KeyStep Trim(RedisCall call)
    {
        var (start, end) = (call.Integer(2), call.Integer(3));
        return new(key =>
        {
            var list = key.List;
            var (first, count) = RangeIn(list, start, end);
            if (count == list.Count) return RespReply.Ok;
            list.RemoveRange(first + count, list.Count - first - count);
            list.RemoveRange(0, first);
            key.Altered(ValueKind.List);
            return RespReply.Ok;
        });
    }

    private static KeyStep Range(RedisCall call)
    {
        var (start, end) = (call.Integer(2), call.Integer(3));
        return new(key =>
        {
            var (first, count) = RangeIn(key.List, start, end);
            return RespReply.Array(key.List.GetRange(first, count).Select(RespReply.Spelled));
        });
    }
}
