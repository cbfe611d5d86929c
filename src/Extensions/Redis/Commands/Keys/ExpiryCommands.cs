using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that set and show when a key expires.</summary>
internal static class ExpiryCommands
{
    private const int Second = 1000;

    /// <summary>
    /// The latest expiry allowed, the end of the year 9999, because other interfaces show an expiry as a date.
    /// </summary>
    private static readonly long LastTime = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static readonly RedisCommand[] All =
    [
        Edit("expire", -3, call => Expire(call, inSeconds: true, isDuration: true)),
        Edit("pexpire", -3, call => Expire(call, inSeconds: false, isDuration: true)),
        Edit("expireat", -3, call => Expire(call, inSeconds: true, isDuration: false)),
        Edit("pexpireat", -3, call => Expire(call, inSeconds: false, isDuration: false)),
        Edit("persist", 2, (_, key) => ExpireIf(key, !key.Expiry.IsNever, default)),
        View("ttl", 2, call => Show(call, inSeconds: true, isDuration: true)),
        View("pttl", 2, call => Show(call, inSeconds: false, isDuration: true)),
        View("expiretime", 2, call => Show(call, inSeconds: true, isDuration: false)),
        View("pexpiretime", 2, call => Show(call, inSeconds: false, isDuration: false)),
    ];

    public static CommandException Invalid(RedisCall call) =>
        new($"ERR invalid expire time in '{call.Command.Name}' command");

    /// <param name="isDuration">Whether the time is relative to now; otherwise it is a Unix time.</param>
    public static KeyExpiry ExpiryOf(RedisCall call, long time, bool inSeconds, bool isDuration)
    {
        var now = call.Node.Hosting.Now();
        var given = (Int128)time * (inSeconds ? Second : 1);
        var at = isDuration ? now + given : given;
        if (given < long.MinValue || at > LastTime) throw Invalid(call);

        // An instant has passed only once the earliest time is past it, or one fast clock could delete the key (R48).
        var passed = isDuration ? now : call.Node.Engine.Time.GetUtcNow().ToUnixTimeMilliseconds();
        if (at <= passed) return KeyExpiry.Past;
        return new((long)at, isDuration && given <= (long)Limits.TimeToLive.TotalMilliseconds ? (long)given : 0);
    }

    public static RespReply ExpireIf(KeyDraft key, bool holds, KeyExpiry expiry)
    {
        if (holds) key.Expire(expiry);
        return holds;
    }

    private static KeyStep Expire(RedisCall call, bool inSeconds, bool isDuration)
    {
        var options = OptionsOf(call);
        var expiry = ExpiryOf(call, call.Integer(2), inSeconds, isDuration);
        var isPlain = options.Count == 0 && expiry != KeyExpiry.Past;
        var touch = isPlain ? expiry.On(Change.Touch(call.Node.Engine.Ids.Next(), 0)) : null;
        return new(key => ExpireIf(key, key.Exists && options.All(option => option switch
        {
            "NX" => key.Expiry.IsNever,
            "XX" => !key.Expiry.IsNever,
            "GT" => !key.Expiry.IsNever && expiry.At > key.Expiry.At,
            _ => key.Expiry.IsNever || expiry.At < key.Expiry.At,
        }), expiry), touch, KeyStep.IsCommitted);
    }

    private static HashSet<string> OptionsOf(RedisCall call)
    {
        var options = new HashSet<string>();
        for (var i = 3; i < call.Count; i++)
            options.Add(call.Word(i) is ("NX" or "XX" or "GT" or "LT") and var option
                ? option
                : throw new CommandException($"ERR Unsupported option {call.Text(i)}"));
        if (options.Contains("NX") && options.Count > 1)
            throw new CommandException("ERR NX and XX, GT or LT options at the same time are not compatible");
        return options.Contains("GT") && options.Contains("LT")
            ? throw new CommandException("ERR GT and LT options at the same time are not compatible")
            : options;
    }

    private static KeyStep Show(RedisCall call, bool inSeconds, bool isDuration) =>
        new(key =>
        {
            if (key.Expiry.IsNever) return key.Exists ? -1 : -2;
            var time = Math.Max(key.Expiry.At - (isDuration ? call.Node.Hosting.Now() : 0), 0);
            return inSeconds ? (time + (Second / 2)) / Second : time;
        });
}
