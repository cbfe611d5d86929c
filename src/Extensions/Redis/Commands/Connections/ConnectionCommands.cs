using System.Text;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that concern the connection.</summary>
internal static class ConnectionCommands
{
    private const string BadCharacters = "cannot contain spaces, newlines or special characters.";

    public static readonly RedisCommand[] All =
    [
        RedisCommand.Plain("ping", -1, Ping) with { IsForSubscribers = true },
        RedisCommand.Plain("echo", 2, call => Bulk(call[1])),
        RedisCommand.Alone("select", 2, Role.Read, Select) with { OnDrafts = SelectAgain },
        RedisCommand.Alone("client", -2, Role.Read, call => new(Client(call))) with { NoScript = true },
        RedisCommand.Alone("auth", -2, Role.None, AuthenticateAsync),
        RedisCommand.Alone("hello", -1, Role.None, HelloAsync),
        RedisCommand.Alone("reset", 1, Role.None, ResetAsync) with { IsForSubscribers = true },
        RedisCommand.Alone("quit", -1, Role.None, Quit) with { IsForSubscribers = true },
    ];

    public static CommandException NoSubcommand(RedisCall call) =>
        new($"ERR unknown subcommand '{call.Text(1)}'. Try {call.Word(0)} HELP.");

    public static CommandException SubcommandArity(RedisCall call) =>
        CommandException.Arity($"{call.Command.Name}|{call.Word(1).ToLowerInvariant()}");

    private static RespReply Ping(RedisCall call) => call.Count switch
    {
        > 2 => throw CommandException.Arity(call.Command.Name),
        _ when call.Session.OnlyListens => RespReply.Array(Bulk("pong"), Bulk(call.Count == 2 ? call[1] : [])),
        2 => Bulk(call[1]),
        _ => Status("PONG"),
    };

    private static ValueTask<RespReply> Select(RedisCall call)
    {
        call.Session.Database = Databases.Of(call, 1);
        return new(Ok);
    }

    /// <summary>
    /// Handles SELECT in a transaction or script, where only the current database is accepted. StackExchange.Redis
    /// sends such a SELECT after a script.
    /// </summary>
    private static RespReply SelectAgain(RedisCall call, KeyDraft[] _) =>
        Databases.Of(call, 1) == call.Session.Database ? Ok : throw Databases.NoSwitch;

    private static async ValueTask<RespReply> AuthenticateAsync(RedisCall call)
    {
        if (call.Count > 3) throw CommandException.Syntax;
        await call.Session.AuthenticateAsync(
            call.Count == 3 ? call.Text(1) : null, Encoding.UTF8.GetString(call[call.Count - 1]));
        return Ok;
    }

    private static async ValueTask<RespReply> HelloAsync(RedisCall call)
    {
        var session = call.Session;
        var version = call.Count > 1
            ? call.Integer(1, "ERR Protocol version is not an integer or out of range")
            : session.IsResp3 ? 3 : 2;
        if (version is not (2 or 3)) throw new CommandException("NOPROTO unsupported protocol version");
        var (user, name) = (0, session.Name);
        for (var i = 2; i < call.Count; i++)
            if (call.Word(i) == "AUTH" && i + 2 < call.Count) (user, i) = (i + 1, i + 2);
            else if (call.Word(i) == "SETNAME" && i + 1 < call.Count) name = NameOf(call, ++i, "Client names");
            else throw new CommandException($"ERR Syntax error in HELLO option '{call.Text(i)}'");
        if (user > 0) await session.AuthenticateAsync(call.Text(user), Encoding.UTF8.GetString(call[user + 1]));
        if (session.IsAnonymous)
            throw new CommandException(
                "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH"
                + " <user> <pass> option can be used to authenticate the client and select the RESP protocol version"
                + " at the same time");
        (session.IsResp3, session.Name) = (version == 3, name);
        return Of(
            RespType.Map, Bulk("server"), Bulk("redis"), Bulk("version"), Bulk(RedisLimits.RedisVersion), Bulk("proto"),
            version, Bulk("id"), session.Id, Bulk("mode"), Bulk("standalone"), Bulk("role"),
            Bulk(call.Node.Clients.IsPrimaryFor(session) ? "master" : "replica"), Bulk("modules"), RespReply.Array());
    }

    private static async ValueTask<RespReply> ResetAsync(RedisCall call)
    {
        await call.Session.ResetAsync();
        return Status("RESET");
    }

    private static ValueTask<RespReply> Quit(RedisCall call)
    {
        call.Session.Close();
        return new(Ok);
    }

    private static RespReply Client(RedisCall call)
    {
        var session = call.Session;
        session.IsOfSentinel ??= false;
        switch (call.Word(1), call.Count)
        {
            case ("ID", 2): return session.Id;
            case ("GETNAME", 2): return Bulk(session.Name);
            case ("INFO", 2):
                return Verbatim(
                    $"id={session.Id} addr={session.Connection.RemoteEndPoint} laddr={session.Connection.LocalEndPoint}"
                    + $" name={session.Name} db={session.Database} user={session.User}"
                    + $" resp={(session.IsResp3 ? 3 : 2)} lib-name={session.Library}"
                    + $" lib-ver={session.LibraryVersion}\n");
            case ("SETNAME", 3): session.Name = NameOf(call, 2, "Client names"); break;
            case ("SETINFO", 4) when call.Word(2) == "LIB-NAME": session.Library = NameOf(call, 3, call.Text(2)); break;
            case ("SETINFO", 4) when call.Word(2) == "LIB-VER":
                session.LibraryVersion = NameOf(call, 3, call.Text(2));
                break;
            case ("SETINFO", 4): throw new CommandException($"ERR Unrecognized option '{call.Text(2)}'");
            case ("ORDER", 3) when call.Word(2) is "KEY" or "CONNECTION":
                session.OrdersByKey = call.Word(2) == "KEY";
                break;
            case ("ORDER", _): throw new CommandException("ERR use CLIENT ORDER CONNECTION or CLIENT ORDER KEY");
            case ("SKIP-RENEWALS", 3) when call.Word(2) is "ON" or "OFF":
                session.SkipsRenewals = call.Word(2) == "ON";
                break;
            case ("SKIP-RENEWALS", _): throw new CommandException("ERR use CLIENT SKIP-RENEWALS ON or OFF");
            case ("ID" or "GETNAME" or "INFO" or "SETNAME" or "SETINFO", _): throw SubcommandArity(call);
            case ("TRACKING" or "TRACKINGINFO" or "CACHING" or "GETREDIR", _):
                throw CommandException.NotSupported($"CLIENT {call.Word(1)}", "use keyspace notifications");
            case ("HELP" or "LIST" or "KILL" or "PAUSE" or "UNPAUSE" or "UNBLOCK" or "REPLY", _):
            case ("NO-EVICT" or "NO-TOUCH", _):
                throw CommandException.NotSupported(
                    $"CLIENT {call.Word(1)}", "use CLIENT ID, INFO, GETNAME, SETNAME or SETINFO");
            default: throw NoSubcommand(call);
        }
        return Ok;
    }

    /// <returns>Null for the empty name.</returns>
    private static string? NameOf(RedisCall call, int index, string what) =>
        call[index].AsSpan().ContainsAnyExceptInRange((byte)'!', (byte)'~')
            ? throw new CommandException($"ERR {what} {BadCharacters}")
            : call[index].Length == 0 ? null : RedisCall.Quote(call[index], Limits.KeyBytes);
}
