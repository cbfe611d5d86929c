using OrleansKv.Redis.Wire;
using static OrleansKv.Engine.CollectionJson;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Commands on the members of sorted sets. A sorted set is stored as one value, and read and written whole.
/// </summary>
internal static class SortedSetCommands
{
    public static readonly RedisCommand[] All =
    [
        Edit("zadd", -4, call => Add(call, [])),
        Edit("zincrby", 4, call => Add(call, ["INCR"])),
        Edit("zrem", -3, (call, key) => Remove(key, call.From(2).Select(Spell))),
        Edit("zpopmin", -2, call => Pop(call, lowest: true)),
        Edit("zpopmax", -2, call => Pop(call, lowest: false)),
        Edit("zmpop", -4, call => call.Counted(1, SyntaxError), PopFirst),
        View("zcard", 2, (_, key) => key.Scored.Count),
        View("zscore", 3, (call, key) => ScoreOf(key, Spell(call[2]))),
        View("zmscore", -3, (call, key) => RespReply.Array(call.From(2).Select(name => ScoreOf(key, Spell(name))))),
        View("zrank", -3, call => Rank(call, isReversed: false)),
        View("zrevrank", -3, call => Rank(call, isReversed: true)),
        View("zrandmember", -2, call => RandomPicks.Step(call, "WITHSCORES", Names, ScoreOf)),
        View("zscan", -3, call => ScanCommands.Members(
            call, Names, (key, name) => RespReply.Bulk(Scores.Format(key.Scored.ScoreOf(name)!.Value)))),
    ];

    public static double Score(RedisCall call, int index, string error = "ERR value is not a valid float") =>
        Scores.TryParse(call.WholeText(index), out var score) ? score : throw new CommandException(error);

    public static RespReply Reply(RedisCall call, IEnumerable<ScoredMember> members, bool withScores) => withScores
        ? call.Pairs(members.Select(member => (RespReply.Bulk(member.Bytes), RespReply.Double(member.Score))))
        : RespReply.Array(members.Select(member => RespReply.Bulk(member.Bytes)));

    public static int Remove(KeyDraft key, IEnumerable<string> names)
    {
        var removed = names.Count(key.Scored.Remove);
        if (removed > 0) key.Altered(ValueKind.SortedSet);
        return removed;
    }

    /// <summary>Replaces the key's value with a sorted set of these members, and returns their number.</summary>
    public static int Store(KeyDraft key, ScoredMember[] members)
    {
        KeyCommands.DeleteIf(key, key.Exists);
        foreach (var (name, score) in members) key.Scored.Set(name, score);
        if (members.Length > 0) key.Altered(ValueKind.SortedSet);
        return members.Length;
    }

    private static string[] Names(KeyDraft key) => [.. key.Scored.InOrder.Select(member => member.Name)];

    private static RespReply ScoreOf(KeyDraft key, string name) => RespReply.Double(key.Scored.ScoreOf(name));

    private static KeyStep Add(RedisCall call, HashSet<string> options)
    {
        var first = 2;
        for (; first < call.Count && call.Word(first) is "NX" or "XX" or "GT" or "LT" or "CH" or "INCR"; first++)
            options.Add(call.Word(first));
        var (pairs, rest) = Math.DivRem(call.Count - first, 2);
        if (pairs == 0 || rest != 0) throw CommandException.Syntax;
        if (options.IsSupersetOf(["NX", "XX"]))
            throw new CommandException("ERR XX and NX options at the same time are not compatible");
        if (options.Count(option => option is "NX" or "GT" or "LT") > 1)
            throw new CommandException("ERR GT, LT, and/or NX options at the same time are not compatible");
        if (options.Contains("INCR") && pairs > 1)
            throw new CommandException("ERR INCR option supports a single increment-element pair");
        ScoredMember[] members = [.. Enumerable.Range(0, pairs).Select(pair => first + (2 * pair))
            .Select(i => new ScoredMember(Spell(call[i + 1]), Score(call, i)))];
        return new(key => Add(key, members, options));
    }

    private static RespReply Add(KeyDraft key, ScoredMember[] members, HashSet<string> options)
    {
        var (added, updated, last) = (0, 0, (double?)null);
        foreach (var (name, given) in members)
        {
            var before = key.Scored.ScoreOf(name);
            if (options.Contains(before is null ? "XX" : "NX")) continue;
            var score = options.Contains("INCR") ? given + (before ?? 0) : given;
            if (double.IsNaN(score)) throw new CommandException("ERR resulting score is not a number (NaN)");
            if ((options.Contains("GT") && score <= before) || (options.Contains("LT") && score >= before)) continue;
            last = score;
            if (score == before) continue;
            key.Scored.Set(name, score);
            _ = before is null ? added++ : updated++;
        }
        if (added + updated > 0) key.Altered(ValueKind.SortedSet);
        return options.Contains("INCR") ? RespReply.Double(last) : added + (options.Contains("CH") ? updated : 0);
    }

    private static KeyStep Rank(RedisCall call, bool isReversed)
    {
        if (call.Count > 4) throw CommandException.Arity(call.Command.Name);
        if (call.Count == 4 && call.Word(3) != "WITHSCORE") throw CommandException.Syntax;
        return new(key =>
        {
            var (name, all) = (Spell(call[2]), key.Scored.InOrder);
            var index = Array.FindIndex(all, member => member.Name == name);
            if (index < 0) return call.Count == 4 ? RespReply.NullArray : RespReply.Null;
            var rank = isReversed ? all.Length - 1 - index : index;
            return call.Count == 4 ? RespReply.Array(rank, RespReply.Double(all[index].Score)) : rank;
        });
    }

    private static KeyStep Pop(RedisCall call, bool lowest)
    {
        if (call.Count > 3) throw CommandException.Syntax;
        var count = call.Count == 3 ? call.NonNegative(2) : 1;
        return new(key => Pop(call, key, lowest, count, popped =>
            call.Count == 3 ? Reply(call, popped, withScores: true) : RespReply.Array(popped.SelectMany(Pair))));
    }

    private static RespReply PopFirst(RedisCall call, KeyDraft[] keys)
    {
        var (lowest, count) = ListCommands.PopOptions(call, keys, "MIN", "MAX");
        var index = Array.FindIndex(keys, key => key.Scored.Count > 0);
        return index < 0 ? RespReply.NullArray : Pop(call, keys[index], lowest, count, popped => RespReply.Array(
            RespReply.Bulk(call[2 + index]), RespReply.Array(popped.Select(one => RespReply.Array(Pair(one))))));
    }

    private static RespReply[] Pair(ScoredMember one) => [RespReply.Bulk(one.Bytes), RespReply.Double(one.Score)];

    private static RespReply Pop(
        RedisCall call, KeyDraft key, bool lowest, long count, Func<ScoredMember[], RespReply> replyOf)
    {
        var all = key.Scored.InOrder.AsEnumerable();
        ScoredMember[] popped = [.. (lowest ? all : all.Reverse()).Take(int.CreateSaturating(count))];
        var reply = call.Afford(replyOf(popped));
        Remove(key, popped.Select(member => member.Name));
        return reply;
    }
}
