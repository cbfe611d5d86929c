using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands on a range of a sorted set: by rank, by score or by name.</summary>
internal static class RangeCommands
{
    public static readonly RedisCommand[] All =
    [
        View("zrange", -4, call => Show(call, null, null)),
        View("zrevrange", -4, call => Show(call, By.Rank, true)),
        View("zrangebyscore", -4, call => Show(call, By.Score, false)),
        View("zrevrangebyscore", -4, call => Show(call, By.Score, true)),
        View("zrangebylex", -4, call => Show(call, By.Name, false)),
        View("zrevrangebylex", -4, call => Show(call, By.Name, true)),
        View("zcount", 4, call => Count(Query(call, 2, By.Score, false).Select)),
        View("zlexcount", 4, call => Count(Query(call, 2, By.Name, false).Select)),
        Edit("zremrangebyrank", 4, call => Remove(Query(call, 2, By.Rank, false).Select)),
        Edit("zremrangebyscore", 4, call => Remove(Query(call, 2, By.Score, false).Select)),
        Edit("zremrangebylex", 4, call => Remove(Query(call, 2, By.Name, false).Select)),
        Edit("zrangestore", -5, KeyPlaces.Two, (call, keys) =>
            SortedSetCommands.Store(keys[0], [.. Query(call, 3, null, null).Select(keys[1].Scored.InOrder)])),
    ];

    private delegate IEnumerable<ScoredMember> Selection(ScoredMember[] inOrder);

    private enum By
    {
        Rank,
        Score,
        Name,
    }

    private static KeyStep Show(RedisCall call, By? by, bool? isReversed)
    {
        var (select, withScores) = Query(call, 2, by, isReversed);
        return new(key => SortedSetCommands.Reply(call, select(key.Scored.InOrder), withScores));
    }

    private static KeyStep Count(Selection select) => new(key => select(key.Scored.InOrder).Count());

    private static KeyStep Remove(Selection select) =>
        new(key => SortedSetCommands.Remove(key, select(key.Scored.InOrder).Select(member => member.Name)));

    /// <summary>Parses the bounds and options of a ZRANGE-style command into a function that selects members.</summary>
    /// <param name="at">The argument index of the first bound. The second bound and the options follow it.</param>
    /// <param name="by">
    /// The kind of bounds; null if the command's options choose it. Likewise for <paramref name="isReversed"/>.
    /// </param>
    private static (Selection Select, bool WithScores) Query(RedisCall call, int at, By? by, bool? isReversed)
    {
        var (withScores, offset, limit) = (false, 0L, -1L);
        for (var i = at + 2; i < call.Count; i++)
            switch (call.Word(i))
            {
                case "WITHSCORES" when call.Command.Role == Role.Read: withScores = true; break;
                case "LIMIT" when i + 2 < call.Count: (offset, limit) = (call.Integer(++i), call.Integer(++i)); break;
                case "REV" when isReversed is null: isReversed = true; break;
                case "BYSCORE" when by is null: by = By.Score; break;
                case "BYLEX" when by is null: by = By.Name; break;
                default: throw CommandException.Syntax;
            }
        if (limit != -1 && by is null or By.Rank)
            throw new CommandException(
                "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
        if (withScores && by == By.Name)
            throw new CommandException("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
        if (by is null or By.Rank)
        {
            var (start, end) = (call.Integer(at), call.Integer(at + 1));
            return (all => ListCommands.RangeIn(all.Length, start, end) is var (first, count)
                ? Directed(all).Skip(first).Take(count)
                : [], withScores);
        }
        Func<RedisCall, int, int, Func<ScoredMember, bool>> bound = by == By.Score ? ScoreBound : NameBound;
        var sign = isReversed == true ? -1 : 1;
        var (isAfterStart, isBeforeEnd) = (bound(call, at, sign), bound(call, at + 1, -sign));
        var most = offset < 0 ? 0 : limit < 0 ? int.MaxValue : int.CreateSaturating(limit);
        return (all => Directed(all).Where(isAfterStart).Where(isBeforeEnd).Skip(int.CreateSaturating(offset))
            .Take(most), withScores);

        IEnumerable<ScoredMember> Directed(IEnumerable<ScoredMember> all) => isReversed == true ? all.Reverse() : all;
    }

    /// <param name="sign">1 for a lower bound, -1 for an upper one.</param>
    private static Func<ScoredMember, bool> ScoreBound(RedisCall call, int index, int sign)
    {
        var text = call.WholeText(index);
        var least = text.StartsWith('(') ? 1 : 0;
        return Scores.TryParse(text.Length == least ? "0" : text[least..], out var score)
            ? member => sign * member.Score.CompareTo(score) >= least
            : throw new CommandException("ERR min or max is not a float");
    }

    /// <inheritdoc cref="ScoreBound"/>
    private static Func<ScoredMember, bool> NameBound(RedisCall call, int index, int sign) => call[index] switch
    {
        [(byte)'-'] => _ => sign > 0,
        [(byte)'+'] => _ => sign < 0,
        [(byte)'[', .. var name] => member => sign * member.Bytes.AsSpan().SequenceCompareTo(name) >= 0,
        [(byte)'(', .. var name] => member => sign * member.Bytes.AsSpan().SequenceCompareTo(name) > 0,
        _ => throw new CommandException("ERR min or max not valid string range item"),
    };
}
