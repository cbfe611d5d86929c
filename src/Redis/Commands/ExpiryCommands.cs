using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that set and show when a key expires.</summary>
internal static class ExpiryCommands
{
    private const int Second = 1000;

    /// <summary>The end of the year 9999: the other interfaces show an expiry as a date.</summary>
    private static readonly long LastTime = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static readonly RedisCommand[] All =
    [
        new("expire", -3, Role.Write, call => ExpireAsync(call, inSeconds: true, isDuration: true)),
        new("pexpire", -3, Role.Write, call => ExpireAsync(call, inSeconds: false, isDuration: true)),
        new("expireat", -3, Role.Write, call => ExpireAsync(call, inSeconds: true, isDuration: false)),
        new("pexpireat", -3, Role.Write, call => ExpireAsync(call, inSeconds: false, isDuration: false)),
        new("persist", 2, Role.Write, call => call.EditAsync(key => ExpireIf(key, !key.Expiry.IsNever, default))),
        new("ttl", 2, Role.Read, call => ShowAsync(call, inSeconds: true, isDuration: true)),
        new("pttl", 2, Role.Read, call => ShowAsync(call, inSeconds: false, isDuration: true)),
        new("expiretime", 2, Role.Read, call => ShowAsync(call, inSeconds: true, isDuration: false)),
        new("pexpiretime", 2, Role.Read, call => ShowAsync(call, inSeconds: false, isDuration: false)),
    ];

    public static CommandException Invalid(RedisCall call) =>
        new($"ERR invalid expire time in '{call.Command.Name}' command");

    /// <param name="isDuration">From now; otherwise a Unix time.</param>
    public static KeyExpiry ExpiryOf(RedisCall call, long time, bool inSeconds, bool isDuration)
    {
        var now = call.Node.Hosting.Now();
        var given = (Int128)time * (inSeconds ? Second : 1);
        var at = isDuration ? now + given : given;
        if (given < long.MinValue || at > LastTime) throw Invalid(call);
        if (at <= now) return KeyExpiry.Past;
        return new((long)at, isDuration && given <= (long)Limits.TimeToLive.TotalMilliseconds ? (long)given : 0);
    }

    public static RespReply ExpireIf(KeyDraft key, bool holds, KeyExpiry expiry)
    {
        if (holds) key.Expire(expiry);
        return holds;
    }

    private static async ValueTask<RespReply> ExpireAsync(RedisCall call, bool inSeconds, bool isDuration)
    {
        var options = OptionsOf(call);
        var expiry = ExpiryOf(call, call.Integer(2), inSeconds, isDuration);
        if (options.Count == 0 && expiry != KeyExpiry.Past)
            return await call.WriteAsync(call.Key, expiry.On(Change.Touch(call.Node.Keys.NextId(), 0)));
        return await call.EditAsync(key => ExpireIf(key, key.Exists && options.All(option => option switch
        {
            "NX" => key.Expiry.IsNever,
            "XX" => !key.Expiry.IsNever,
            "GT" => !key.Expiry.IsNever && expiry.At > key.Expiry.At,
            _ => key.Expiry.IsNever || expiry.At < key.Expiry.At,
        }), expiry));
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

    private static ValueTask<RespReply> ShowAsync(RedisCall call, bool inSeconds, bool isDuration) =>
        call.ViewAsync(key =>
        {
            if (key.Expiry.IsNever) return key.Exists ? -1 : -2;
            var time = Math.Max(key.Expiry.At - (isDuration ? call.Node.Hosting.Now() : 0), 0);
            return inSeconds ? (time + (Second / 2)) / Second : time;
        });
}
