using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Unions, intersections and differences of sorted sets. A member of a plain set has the score 1.</summary>
internal static class AggregateCommands
{
    public static readonly RedisCommand[] All =
    [
        .. WithStore("zunion", Kind.Union),
        .. WithStore("zinter", Kind.Intersection),
        .. WithStore("zdiff", Kind.Difference),
        View("zintercard", -3, call => Sources(call, 1), (call, keys) => Math.Min(
            Combine(Kind.Intersection, Array.ConvertAll(keys, Read), null, "SUM").Length,
            SetCommands.LimitOf(call, keys))),
    ];

    private enum Kind
    {
        Union,
        Intersection,
        Difference,
    }

    private static RedisCommand[] WithStore(string name, Kind kind) =>
    [
        View(name, -3, call => Sources(call, 1), (call, keys) =>
            SortedSetCommands.Reply(call, Combine(call, kind, keys, 2, out var withScores), withScores)),
        Edit(name + "store", -4, call => Sources(call, 2).Prepend(1), (call, keys) =>
            SortedSetCommands.Store(keys[0], Combine(call, kind, keys[1..], 3, out _))),
    ];

    private static IEnumerable<int> Sources(RedisCall call, int index) => call.Integer(index) > 0
        ? call.Counted(index, SyntaxError)
        : throw new CommandException($"ERR at least 1 input key is needed for '{call.Command.Name}' command");

    private static ScoredMember[] Read(KeyDraft key) =>
        key.Kind == ValueKind.Set ? [.. key.Members.Select(name => new ScoredMember(name, 1))] : key.Scored.InOrder;

    /// <param name="first">The index of the argument that holds the first source key.</param>
    private static ScoredMember[] Combine(RedisCall call, Kind kind, KeyDraft[] keys, int first, out bool withScores)
    {
        var (sources, weights, aggregate) = (Array.ConvertAll(keys, Read), (double[]?)null, "SUM");
        withScores = false;
        for (var i = first + keys.Length; i < call.Count; i++)
            switch (call.Word(i))
            {
                case "WEIGHTS" when kind != Kind.Difference && i + keys.Length < call.Count:
                    weights = Array.ConvertAll(
                        keys, _ => SortedSetCommands.Score(call, ++i, "ERR weight value is not a float"));
                    break;
                case "AGGREGATE" when kind != Kind.Difference && i + 1 < call.Count
                    && (aggregate = call.Word(++i)) is "SUM" or "MIN" or "MAX":
                    break;
                case "WITHSCORES" when call.Command.Role == Role.Read: withScores = true; break;
                default: throw CommandException.Syntax;
            }
        return Combine(kind, sources, weights, aggregate);
    }

    private static ScoredMember[] Combine(Kind kind, ScoredMember[][] sources, double[]? weights, string aggregate)
    {
        var seen = new Dictionary<string, (double Score, int Sources)>();
        foreach (var (i, source) in sources.Index())
            foreach (var (name, own) in source)
            {
                var score = OrZero(own * (weights?[i] ?? 1));
                if (seen.TryGetValue(name, out var before))
                    seen[name] = (aggregate switch
                    {
                        "MIN" => Math.Min(before.Score, score),
                        "MAX" => Math.Max(before.Score, score),
                        _ => OrZero(before.Score + score),
                    }, before.Sources + 1);
                else if (i == 0 || kind == Kind.Union) seen[name] = (score, 1);
            }
        var result = new ScoredMembers();
        foreach (var (name, (score, count)) in seen)
            if (kind == Kind.Union || count == (kind == Kind.Intersection ? sources.Length : 1))
                result.Set(name, score);
        return result.InOrder;
    }

    private static double OrZero(double score) => double.IsNaN(score) ? 0 : score;
}
