using Lua;
using Lua.Runtime;
using Lua.Standard;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Scripting.LuaCall;

namespace OrleansKv.Redis.Scripting;

/// <summary>What a script can reach besides its own values.</summary>
internal interface IScriptHost
{
    /// <returns>The reply, which may be an error that the script can handle.</returns>
    /// <exception cref="CommandException">The script must be stopped.</exception>
    RespReply Call(byte[][] command, bool isResp3);

    Random NewRandom();
}

/// <summary>
/// One run of a script, in an interpreter of its own. Runs share only functions, which have no state; each gets its own
/// copy of a library when it first names it.
/// </summary>
internal sealed class ScriptRun(IScriptHost host, ScriptBudget budget)
{
    /// <summary>Between two checks of the budget; too few to allocate much.</summary>
    private const int Instructions = 64;

    private const int CommandSteps = 100;
    private const int DeepestCalls = 1000;
    private const int LargestStack = 50_000;

    private static readonly LuaFunction Hook = new((context, _) =>
    {
        if (context.State.CallStackFrameCount > DeepestCalls || context.State.Stack.Count > LargestStack)
            throw Budget.Exceeded("nested its calls too deeply");
        Budget.Spend(Instructions);
        return new(context.Return());
    });

    private static readonly LuaFunction NoNewGlobals =
        Function("__newindex", call => throw call.Error("Attempt to modify a readonly table"));

    private static readonly LuaFunction[] Helpers =
    [
        Function("sha1hex", call => call.Count == 1
            ? Script.DigestOf(BytesOf(TextOf(call[0]) ?? ""))
            : throw call.Error(Failure("wrong number of arguments"))),
        Function("status_reply", call => WithText(call, text => LuaReplies.Field("ok", text))),
        Function("error_reply", call => WithText(call, text => text.TrimStart('-') is var error && error.Contains(' ')
            ? LuaReplies.Field("err", error.Trim('\r', '\n'))
            : Failure(error))),
        Function("log", _ => default), // a script may run several times, so it has no effects before its commit
        Function("replicate_commands", _ => true),
    ];

    private static readonly string[] LogLevels = ["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"];

    private bool _isResp3;

    /// <returns>Its reply, or its error. What it changed before an error counts, as in Redis.</returns>
    /// <exception cref="CommandException">It was stopped: what it changed must be undone.</exception>
    public RespReply Run(Script script, IEnumerable<byte[]> keys, IEnumerable<byte[]> arguments)
    {
        (Budget, budget.Stop) = (budget, null);
        var state = NewState();
        state.Environment["KEYS"] = ListOf([.. keys.Select(key => (LuaValue)TextOf(key))]);
        state.Environment["ARGV"] = ListOf([.. arguments.Select(argument => (LuaValue)TextOf(argument))]);
        try
        {
            var results = Ended(state.CallAsync(new LuaClosure(state, script.Code, state.Environment), []));
            return LuaReplies.ReplyOf(results.FirstOrDefault(), _isResp3);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            if (budget.Stop is { } stop) throw stop;
            var (error, line) = LuaBasics.ErrorOf(e);
            var text = error.TryRead<LuaTable>(out var table)
                ? TextOf(table["err"]) ?? "ERR unknown error"
                : $"ERR {TextOf(error) ?? error.ToString()}";
            return RespReply.Line(RespType.Error, BytesOf($"{text} script: {script.Digest}, on @user_script:{line}."));
        }
    }

    private static LuaTable Failure(string message) => LuaReplies.Field("err", $"ERR {message}");

    private static LuaValue WithText(LuaCall call, Func<string, LuaTable> make) =>
        call.Count == 1 && call[0].TryRead<string>(out var text)
            ? make(text)
            : Failure("wrong number or type of arguments");

    private LuaState NewState()
    {
        var state = LuaState.Create();
        state.OpenStringLibrary(); // only this gives strings their methods
        var strings = state.Environment["string"].Read<LuaTable>();
        strings["dump"] = LuaValue.Nil;
        foreach (var function in LuaStrings.All) strings[function.Name] = function;
        state.Environment.Metatable = TableOf([Function("__index", Global), NoNewGlobals]);
        state.SetHook(Hook, "", Instructions);
        return state;
    }

    private LuaValue Global(LuaCall call) => call.Table(0)[call[1]] = TextOf(call[1]) switch
    {
        "redis" => NewRedis(),
        "cjson" => LuaJson.NewTable(),
        "math" => LuaNumbers.NewMath(host.NewRandom()),
        "table" => TableOf(LuaBasics.Table),
        "bit" => TableOf(LuaNumbers.Bit),
        "_G" => call[0],
        "_VERSION" => "Lua 5.1",
        ("cmsgpack" or "struct" or "coroutine" or "loadstring" or "collectgarbage" or "os") and var name =>
            throw budget.End(CommandException.NotSupported($"{name} in a script", "see docs/redis.md, Scripts")),
        { } name when LuaBasics.Globals.TryGetValue(name, out var function) => function,
        var name => throw call.Error($"Script attempted to access nonexistent global variable '{name}'"),
    };

    private LuaTable NewRedis()
    {
        var redis = TableOf(
        [
            .. Helpers, Function("call", call => Call(call, raises: true)),
            Function("pcall", call => Call(call, raises: false)), Function("setresp", SetProtocol),
        ]);
        foreach (var (level, name) in LogLevels.Index()) redis[name] = level;
        redis["REDIS_VERSION"] = RedisLimits.RedisVersion;
        redis["REDIS_VERSION_NUM"] = RedisLimits.RedisVersionNumber;
        return redis;
    }

    private LuaValue SetProtocol(LuaCall call)
    {
        if (call.Integer(0) is not (2 or 3)) throw call.Error(Failure("RESP version must be 2 or 3."));
        _isResp3 = call.Integer(0) == 3;
        return default;
    }

    private LuaValue Call(LuaCall call, bool raises)
    {
        budget.Spend(CommandSteps);
        var reply = Send(call);
        var value = LuaReplies.ValueOf(reply, _isResp3);
        return raises && reply.Type == RespType.Error ? throw call.Error(value) : value;
    }

    private RespReply Send(LuaCall call)
    {
        if (call.Count == 0) return RespReply.Error("ERR Please specify at least one argument for this redis lib call");
        var command = new byte[call.Count][];
        for (var i = 0; i < command.Length; i++)
        {
            // Unlike tostring, with every digit.
            var text = call[i].Type == LuaValueType.Number ? Scores.Format(call.Number(i)) : TextOf(call[i]);
            if (text is null) return RespReply.Error("ERR Lua redis lib command arguments must be strings or integers");
            budget.Spend(1, text.Length);
            command[i] = BytesOf(text);
        }
        try
        {
            return host.Call(command, _isResp3);
        }
        catch (CommandException e)
        {
            throw budget.End(e);
        }
    }
}
