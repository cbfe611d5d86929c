using OrleansKv.Redis.Wire;
using static OrleansKv.Engine.CollectionJson;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands on lists. A list is one value: each command reads all of it, and a change writes all.</summary>
internal static class ListCommands
{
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
        Edit("lmove", 5, KeyPlaces.Two, (call, keys) => Move(call, keys[0], keys[1], IsLeft(call, 3), IsLeft(call, 4))),
        Edit("rpoplpush", 3, KeyPlaces.Two, (call, keys) => Move(call, keys[0], keys[1], false, true)),
        Edit("lmpop", -4, call => call.Counted(1, SyntaxError), PopFirst),
        View("lpos", -3, Position),
        View("llen", 2, (_, key) => key.List.Count),
        View("lindex", 3, (call, key) => RespReply.Spelled(
            key.List.Count > 0 && IndexIn(key.List, call.Integer(2)) is { } index ? key.List[index] : null)),
        View("lrange", 4, Range),
    ];

    /// <summary>
    /// Converts a Redis index range to an offset and a count. Both ends are inclusive, and negative indexes count from
    /// the tail.
    /// </summary>
    public static (int First, int Count) RangeIn(int length, long start, long end)
    {
        var first = Math.Max(start < 0 ? length + start : start, 0);
        var last = Math.Min(end < 0 ? length + end : end, length - 1);
        return first > last ? (0, 0) : ((int)first, (int)(last - first + 1));
    }

    /// <summary>
    /// Parses the arguments after the keys of LMPOP or ZMPOP: the side (LEFT or RIGHT, MIN or MAX), and an optional
    /// COUNT.
    /// </summary>
    public static (bool IsFirst, long Count) PopOptions(RedisCall call, KeyDraft[] keys, string first, string second)
    {
        var at = 2 + keys.Length;
        if (at == call.Count || (call.Word(at) != first && call.Word(at) != second)) throw CommandException.Syntax;
        var hasCount = at + 2 < call.Count && call.Word(at + 1) == "COUNT";
        var count = hasCount ? call.Integer(at + 2, 1, "ERR count should be greater than 0") : 1;
        return call.Count == at + (hasCount ? 3 : 1) ? (call.Word(at) == first, count) : throw CommandException.Syntax;
    }

    private static int? IndexIn(List<string> list, long index) =>
        index < -list.Count || index >= list.Count ? null : (int)(index < 0 ? list.Count + index : index);

    private static bool IsLeft(RedisCall call, int index) =>
        call.Word(index) switch { "LEFT" => true, "RIGHT" => false, _ => throw CommandException.Syntax };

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
        long? wanted = call.Count == 3 ? call.NonNegative(2) : null;
        return new(key => key.List.Count == 0
            ? wanted is null ? RespReply.Null : RespReply.NullArray
            : Pop(call, key, atHead, wanted ?? 1, popped => wanted is null ? popped.Items[0] : popped));
    }

    private static RespReply PopFirst(RedisCall call, KeyDraft[] keys)
    {
        var (atHead, count) = PopOptions(call, keys, "LEFT", "RIGHT");
        var index = Array.FindIndex(keys, key => key.List.Count > 0);
        return index < 0
            ? RespReply.NullArray
            : Pop(call, keys[index], atHead, count, popped => RespReply.Array(RespReply.Bulk(call[2 + index]), popped));
    }

    private static RespReply Pop(
        RedisCall call, KeyDraft key, bool atHead, long wanted, Func<RespReply, RespReply> replyOf)
    {
        var list = key.List;
        var count = (int)Math.Min(wanted, list.Count);
        var popped = list.GetRange(atHead ? 0 : list.Count - count, count);
        if (!atHead) popped.Reverse();
        var reply = call.Afford(replyOf(RespReply.Array(popped.Select(RespReply.Spelled))));
        list.RemoveRange(atHead ? 0 : list.Count - count, count);
        if (count > 0) key.Altered(ValueKind.List);
        return reply;
    }

    private static RespReply Move(RedisCall call, KeyDraft from, KeyDraft to, bool fromHead, bool toHead)
    {
        if (from.List.Count == 0) return RespReply.Null;
        var (target, index) = (to.List, fromHead ? 0 : from.List.Count - 1);
        var element = from.List[index];
        var reply = call.Afford(RespReply.Spelled(element));
        from.List.RemoveAt(index);
        target.Insert(toHead ? 0 : target.Count, element);
        from.Altered(ValueKind.List);
        to.Altered(ValueKind.List);
        return reply;
    }

    private static KeyStep Position(RedisCall call)
    {
        var (element, rank, count, most) = (Spell(call[2]), 1L, (long?)null, 0L);
        for (var i = 3; i < call.Count; i++)
            switch (call.Word(i), i + 1 < call.Count)
            {
                case ("RANK", true) when (rank = call.Negatable(++i)) != 0: break;
                case ("RANK", true):
                    throw new CommandException(
                        "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use"
                        + " negative to start from the end of the list");
                case ("COUNT", true): count = call.Integer(++i, 0, "ERR COUNT can't be negative"); break;
                case ("MAXLEN", true): most = call.Integer(++i, 0, "ERR MAXLEN can't be negative"); break;
                default: throw CommandException.Syntax;
            }
        return new(key =>
        {
            var all = Enumerable.Range(0, key.List.Count);
            var found = (rank < 0 ? all.Reverse() : all).Take(OrAll(most)).Where(i => key.List[i] == element)
                .Skip(int.CreateSaturating(Math.Abs(rank) - 1)).Select(i => (RespReply)i);
            return count is { } many ? RespReply.Array(found.Take(OrAll(many))) : found.FirstOrDefault(RespReply.Null);
        });

        static int OrAll(long count) => count == 0 ? int.MaxValue : int.CreateSaturating(count);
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
            var (first, count) = RangeIn(list.Count, start, end);
            if (!key.Exists) return RespReply.Ok; // otherwise WATCH sees it, even if nothing is trimmed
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
            var (first, count) = RangeIn(key.List.Count, start, end);
            return RespReply.Array(key.List.GetRange(first, count).Select(RespReply.Spelled));
        });
    }
}
