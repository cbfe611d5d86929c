using OrleansKv.Redis.Lua;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Lua.LuaCall;
using static OrleansKv.Redis.Lua.LuaValue;

namespace OrleansKv.Redis.Scripting;

/// <summary>The server's services to a script: Redis commands and random numbers.</summary>
internal interface IScriptHost
{
    /// <returns>The reply, which may be an error that the script can handle.</returns>
    /// <exception cref="CommandException">The script must be stopped.</exception>
    RespReply Call(byte[][] command, bool isResp3);

    Random NewRandom();
}

/// <summary>One run of a script, with the library 'redis'. Runs share only what never changes.</summary>
/// <remarks>
/// A script that meets an unsupported command is undone: its author never planned for half of it to run.
/// </remarks>
internal sealed class ScriptRun(IScriptHost host, ScriptBudget budget)
{
    private const int CommandSteps = 100;

    private static readonly LuaTable StrictGlobals = new()
    {
        ["__index"] = Returning(call => throw (call.Text(1) is "cmsgpack" or "struct" or "coroutine" or "os" or "load"
            or "loadstring" or "collectgarbage" or "gcinfo"
            ? (Exception)NotSupported(call.Text(1))
            : call.Error($"Script attempted to access nonexistent global variable '{call[1]}'"))),
        ["__newindex"] = Returning(call => throw call.Error("Attempt to modify a readonly table")),
    };

    private static readonly LuaTable Library = new()
    {
        ["acl_check_cmd"] = Missing("redis.acl_check_cmd"),
        ["breakpoint"] = Function(_ => false),
        ["debug"] = Returning(_ => { }),
        ["error_reply"] = OfText(ErrorReply),
        ["log"] = Returning(_ => { }), // a script may run several times, so it has no effects before its commit
        ["replicate_commands"] = Function(_ => true),
        ["set_repl"] = Returning(CheckReplication),
        ["sha1hex"] = Function(call => call.Count == 1
            ? Script.DigestOf(BytesOf(call[0].AsText() ?? ""))
            : throw Failure("wrong number of arguments")),
        ["status_reply"] = OfText(text => LuaReplies.Field("ok", text)),
        ["LOG_DEBUG"] = 0,
        ["LOG_VERBOSE"] = 1,
        ["LOG_NOTICE"] = 2,
        ["LOG_WARNING"] = 3,
        ["REDIS_VERSION"] = RedisLimits.RedisVersion,
        ["REDIS_VERSION_NUM"] = RedisLimits.RedisVersionNumber,
        ["REPL_NONE"] = 0,
        ["REPL_AOF"] = 1,
        ["REPL_REPLICA"] = 2,
        ["REPL_SLAVE"] = 2,
        ["REPL_ALL"] = 3,
    };

    private readonly LuaReplies _replies = new(budget);

    /// <returns>The script's reply or error. As in Redis, changes made before an error are kept.</returns>
    /// <exception cref="CommandException">The script was aborted, and the caller must undo its changes.</exception>
    public RespReply Run(Script script, IEnumerable<byte[]> keys, IEnumerable<byte[]> arguments)
    {
        var (globals, redis) = (LuaBasics.NewGlobals(host.NewRandom), Library.Borrow());
        redis["call"] = Function(call => Call(call, raises: true));
        redis["pcall"] = Function(call => Call(call, raises: false));
        redis["setresp"] = Returning(SetProtocol);
        (globals["redis"], globals["KEYS"], globals["ARGV"]) = (redis, ListOf(keys), ListOf(arguments));
        globals.Metatable = StrictGlobals.Borrow();
        var lua = new LuaMachine(globals, budget);
        budget.Begin(lua.AddRoots);
        try
        {
            var result = lua.Invoke(script.Code);
            budget.End(result);
            return _replies.ReplyOf(result);
        }
        catch (LuaException e)
        {
            budget.End(e.Value);
            var text = e.Value.Table is { } table ? table["err"].AsText() ?? "ERR unknown error" : $"ERR {e.Value}";
            return LuaReplies.Error($"{UpToZero(text)} script: {script.Digest}, on @user_script:{lua.LineOfError()}.");
        }
    }

    private static LuaTable ListOf(IEnumerable<byte[]> strings) =>
        LuaTable.ListOf([.. strings.Select(bytes => (LuaValue)TextOf(bytes))]);

    private static LuaException Failure(string message) => new(LuaReplies.Field("err", $"ERR {message}"));

    private static LuaValue OfText(Func<string, LuaTable> make) => Function(call =>
        call.Count == 1 && call[0].String is { } text
            ? make(text)
            : Failure("wrong number or type of arguments").Value);

    private static LuaTable ErrorReply(string text)
    {
        var words = UpToZero(text is ['-', .. var rest] ? rest : text).Split(' ', 2);
        return LuaReplies.Field("err", $"{(words.Length > 1 ? words[0] : "ERR")} {words[^1].Trim('\r', '\n')}");
    }

    /// <summary>
    /// Implements redis.set_repl, which only validates its argument: every change is replicated regardless.
    /// </summary>
    private static void CheckReplication(LuaCall call)
    {
        if (call.Count != 1) throw Failure("redis.set_repl() requires one argument.");
        if (LuaNumbers.Truncate(call[0].AsNumber() ?? 0) is < 0 or > 3)
            throw Failure("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }

    /// <summary>
    /// Converts a Lua value to a command argument. Unlike tostring, it keeps every digit of a number, and drops the
    /// sign of zero.
    /// </summary>
    private static string? ArgumentOf(LuaValue value) => value.IsNumber && double.IsFinite(value.Number)
        ? Scores.Format(value.Number + 0.0)
        : value.AsText();

    private void SetProtocol(LuaCall call)
    {
        if (call.Count != 1) throw Failure("redis.setresp() requires one argument.");
        var version = LuaNumbers.Truncate(call[0].AsNumber() ?? 0);
        _replies.IsResp3 = version is 2 or 3 ? version == 3 : throw Failure("RESP version must be 2 or 3.");
    }

    private LuaValue Call(LuaCall call, bool raises)
    {
        budget.Spend(CommandSteps);
        var value = Send(call);
        return raises && value.Table?["err"] is { IsNil: false } ? throw new LuaException(value) : value;
    }

    private LuaValue Send(LuaCall call)
    {
        if (call.Count == 0) return Failure("Please specify at least one argument for this redis lib call").Value;
        var command = new byte[call.Count][];
        for (var i = 0; i < command.Length; i++)
        {
            if (ArgumentOf(call[i]) is not { } text)
                return Failure("Lua redis lib command arguments must be strings or integers").Value;
            budget.Spend();
            budget.Keep(text.Length);
            command[i] = BytesOf(text);
        }
        return _replies.ValueOf(host.Call(command, _replies.IsResp3));
    }
}
