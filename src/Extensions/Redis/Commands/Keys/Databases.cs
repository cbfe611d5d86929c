using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>
/// Maps Redis database numbers to the store: 0 is the ordinary keys, and each other database is a separate application
/// (rule R61).
/// </summary>
internal static class Databases
{
    public const int Count = 16;

    public const string AreApart = "nothing is atomic across databases; use one, with a prefix for each purpose";

    private static readonly string?[] Names =
        [null, .. Enumerable.Range(1, Count - 1).Select(number => $"{Applications.RedisDatabase}{number}")];

    public static CommandException NoSwitch => CommandException.NotSupported("SELECT in MULTI or a script", AreApart);

    public static bool IsSwitch(RedisCall call) => call.Command.Name == "select"
        && RespParser.TryInteger(call[1], out var number) && number is >= 0 and < Count
        && number != call.Session.Database;

    public static Caller In(Caller caller, int database) =>
        caller.Application == Names[database] ? caller : caller with { Application = Names[database] };

    public static int Of(RedisCall call, int index) => call.Integer(index) is >= 0 and < Count and var number
        ? (int)number
        : throw new CommandException("ERR DB index is out of range");
}
