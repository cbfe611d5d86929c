using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Picks random members for SRANDMEMBER, HRANDFIELD, ZRANDMEMBER and SPOP.</summary>
internal static class RandomPicks
{
    /// <param name="option">The option that adds values to the reply, such as WITHSCORES; null for a plain set.</param>
    public static KeyStep Step(
        RedisCall call, string? option, Func<KeyDraft, string[]> namesOf, Func<KeyDraft, string, RespReply>? valueOf)
    {
        if (call.Count == 2) return new(key => RespReply.Spelled(Distinct(call, namesOf(key), 1).FirstOrDefault()));
        var count = call.Negatable(2);
        if (call.Count > 4 || (call.Count == 4 && call.Word(3) != option)) throw CommandException.Syntax;
        if (call.Count == 4 && Math.Abs(count) > long.MaxValue / 2)
            throw new CommandException("ERR value is out of range");
        return new(key =>
        {
            var picked = count < 0 ? Repeating(call, namesOf(key), -count) : Distinct(call, namesOf(key), count);
            return call.Count == 4
                ? call.Pairs(picked.Select(name => (Held(RespReply.Spelled(name)), Held(valueOf!(key, name)))))
                : RespReply.Array(picked.Select(name => Held(RespReply.Spelled(name))));
        });

        RespReply Held(RespReply part) => call.Hold(part, "ask for fewer members");
    }

    public static string[] Distinct(RedisCall call, string[] names, long count)
    {
        if (count >= names.Length) return names;
        call.Node.NewRandom().Shuffle(names);
        return names[..(int)count];
    }

    private static IEnumerable<string> Repeating(RedisCall call, string[] names, long count)
    {
        for (var random = call.Node.NewRandom(); names.Length > 0 && count > 0; count--)
            yield return names[random.Next(names.Length)];
    }
}
