using OrleansKv.Redis.Wire;
using static OrleansKv.Engine.CollectionJson;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands on sets. A set is one value: each command reads all of it, and a change writes all.</summary>
internal static class SetCommands
{
    public static readonly RedisCommand[] All =
    [
        Edit("sadd", -3, (call, key) => Altered(key, call.From(2).Select(Spell).Count(key.Members.Add))),
        Edit("srem", -3, (call, key) => Altered(key, call.From(2).Select(Spell).Count(key.Members.Remove))),
        Edit("spop", -2, Pop),
        Edit("smove", 4, KeyPlaces.Two, (call, keys) => Move(keys[0], keys[1], Spell(call[3]))),
        View("scard", 2, (_, key) => key.Members.Count),
        View("smembers", 2, (_, key) => Reply(key.Members)),
        View("sismember", 3, (call, key) => key.Members.Contains(Spell(call[2]))),
        View("smismember", -3, (call, key) =>
            RespReply.Array(call.From(2).Select(member => (RespReply)key.Members.Contains(Spell(member))))),
        View("srandmember", -2, call => RandomPicks.Step(call, null, key => [.. key.Members], null)),
        View("sscan", -3, call => ScanCommands.Members(call, key => InOrder(key.Members), null)),
        View("sintercard", -3, call => call.Counted(1, TooManyKeys), (call, keys) =>
            Math.Min(LimitOf(call, keys), Combined(keys, Intersect).Count)),
        .. WithStore("sinter", Intersect),
        .. WithStore("sunion", (set, other) => set.UnionWith(other)),
        .. WithStore("sdiff", (set, other) => set.ExceptWith(other)),
    ];

    /// <summary>Parses the LIMIT option of SINTERCARD and ZINTERCARD. No limit gives long.MaxValue.</summary>
    public static long LimitOf(RedisCall call, KeyDraft[] keys)
    {
        var limit = 0L;
        for (var i = 2 + keys.Length; i < call.Count; i += 2)
            limit = call.Word(i) == "LIMIT" && i + 1 < call.Count
                ? call.Integer(i + 1, 0, "ERR LIMIT can't be negative")
                : throw CommandException.Syntax;
        return limit == 0 ? long.MaxValue : limit;
    }

    private static RedisCommand[] WithStore(string name, Action<HashSet<string>, HashSet<string>> combine) =>
    [
        View(name, -2, KeyPlaces.All, (_, keys) => Reply(Combined(keys, combine))),
        Edit(name + "store", -3, KeyPlaces.All, (_, keys) =>
        {
            var members = Combined(keys[1..], combine);
            KeyCommands.DeleteIf(keys[0], keys[0].Exists);
            return Altered(keys[0], members.Count(keys[0].Members.Add));
        }),
    ];

    private static void Intersect(HashSet<string> set, HashSet<string> other) => set.IntersectWith(other);

    private static HashSet<string> Combined(KeyDraft[] keys, Action<HashSet<string>, HashSet<string>> combine)
    {
        var members = new HashSet<string>(keys[0].Members);
        foreach (var key in keys.Skip(1).Distinct()) combine(members, key.Members);
        return members;
    }

    private static int Altered(KeyDraft key, int members)
    {
        if (members > 0) key.Altered(ValueKind.Set);
        return members;
    }

    /// <summary>
    /// Sorts the members if all are integers. Redis promises no order, but programs rely on it sorting small sets of
    /// integers.
    /// </summary>
    private static IEnumerable<string> InOrder(HashSet<string> members) =>
        members.All(member => NumberOf(member) is not null) ? members.OrderBy(NumberOf) : members;

    private static long? NumberOf(string member) =>
        RespParser.TryInteger(BytesOf(member), out var number) ? number : null;

    private static RespReply Reply(HashSet<string> members) =>
        RespReply.Of(RespType.Set, InOrder(members).Select(RespReply.Spelled));

    private static KeyStep Pop(RedisCall call)
    {
        if (call.Count > 3) throw CommandException.Syntax;
        long? count = call.Count == 3 ? call.NonNegative(2) : null;
        return new(key =>
        {
            var popped = RandomPicks.Distinct(call, [.. key.Members], count ?? 1);
            var reply = call.Afford(count is null ? RespReply.Spelled(popped.FirstOrDefault()) : Reply([.. popped]));
            Altered(key, popped.Count(key.Members.Remove));
            return reply;
        });
    }

    private static bool Move(KeyDraft from, KeyDraft to, string member)
    {
        if (from.Members.Count == 0) return false;
        var target = to.Members;
        if (!from.Members.Contains(member)) return false;
        if (from == to) return true;
        from.Members.Remove(member);
        from.Altered(ValueKind.Set);
        if (target.Add(member)) to.Altered(ValueKind.Set);
        return true;
    }
}
