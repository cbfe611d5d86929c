using OrleansKv.Redis.Scripting;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>EVAL, EVALSHA and SCRIPT. A script runs on uncommitted copies of the keys that it declares.</summary>
internal static class ScriptCommands
{
    public static readonly RedisCommand[] All =
    [
        Eval("eval", Load) with { MayWrite = true },
        Eval("evalsha", Find) with { MayWrite = true },
        Eval("eval_ro", Load),
        Eval("evalsha_ro", Find),
        Plain("script", -2, Manage) with { RunsAlone = true, NoScript = true },
    ];

    private static RedisCommand Eval(string name, Func<RedisCall, Script> scriptOf) =>
        View(name, -3, Declared, (call, keys) => Run(call, scriptOf(call), keys)) with
        {
            NoScript = true,
            OnlyDeclaresKeys = true,
        };

    private static Script Load(RedisCall call) => Load(call, call[1]);

    private static Script Load(RedisCall call, byte[] source) =>
        call.Node.Scripts.Load(source, isReader: call.Caller.Grant.Role < Role.Write);

    private static Script Find(RedisCall call) => call.Node.Scripts.Find(call.Text(1))
        ?? throw new CommandException("NOSCRIPT No matching script. Please use EVAL.");

    private static IEnumerable<int> Declared(RedisCall call) => call.Integer(2) switch
    {
        < 0 => throw new CommandException("ERR Number of keys can't be negative"),
        0 => [],
        _ => call.Counted(2, TooManyKeys),
    };

    private static RespReply Run(RedisCall call, Script script, KeyDraft[] keys) => call.Scope!.AllOrNothing(keys, () =>
    {
        var host = new Host(call, call.Command.MayWrite && !script.IsReadOnly);
        var declared = Declared(call).Count();
        return call.Afford(new ScriptRun(host, call.Scope.Budget)
            .Run(script, call.From(3).Take(declared), call.From(3 + declared)));
    });

    private static RespReply Manage(RedisCall call)
    {
        var scripts = call.Node.Scripts;
        switch (call.Word(1), call.Count)
        {
            case ("LOAD", 3): return RespReply.Bulk(Load(call, call[2]).Digest);
            case ("EXISTS", > 2):
                return RespReply.Array(
                    call.From(2).Select(digest => (RespReply)(scripts.Find(RedisCall.Quote(digest)) is not null)));
            case ("FLUSH", _) when call.Caller.Lacks(Role.Write) is not null:
                throw new CommandException(
                    $"NOPERM User {call.Session.User} has no permissions to run the 'script|flush' command");
            case ("FLUSH", _) when call.Count == 2 || (call.Count == 3 && call.Word(2) is "SYNC" or "ASYNC"):
                scripts.Clear();
                return RespReply.Ok;
            case ("FLUSH", _): throw new CommandException("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
            case ("KILL", 2): throw new CommandException("NOTBUSY No scripts in execution right now.");
            case ("LOAD" or "EXISTS" or "KILL", _): throw ConnectionCommands.SubcommandArity(call);
            default: throw ConnectionCommands.NoSubcommand(call);
        }
    }

    /// <summary>
    /// Runs the commands that a script calls. A command that Redis supports but this port refuses aborts the script, so
    /// that no partial result is stored.
    /// </summary>
    private sealed class Host(RedisCall eval, bool mayWrite) : IScriptHost
    {
        /// <summary>The first reply to TIME, reused because in Redis time stands still during a script.</summary>
        private RespReply? _time;

        public Random NewRandom() => eval.Node.NewRandom();

        public RespReply Call(byte[][] command, bool isResp3)
        {
            if (CommandTable.Named(command[0]) is not { } row)
                return CommandTable.Refusal(command[0]) is { } refusal
                    ? throw refusal
                    : RespReply.Error("ERR Unknown Redis command called from script");
            if (!row.Takes(command.Length))
                return RespReply.Error("ERR Wrong number of args calling Redis command from script");
            if (row.NoScript) return RespReply.Error("ERR This Redis command is not allowed from script");
            if (row.Role > Role.Read && !mayWrite)
                return RespReply.Error("ERR Write commands are not allowed from read-only scripts.");
            if (!row.WorksOnDrafts) throw CommandTable.NotAtomic(row, "a script");
            var call = new RedisCall(eval.Node, eval.Session, row, command) { IsResp3 = isResp3 };
            try
            {
                call.Check(eval.Caller);
            }
            catch (CommandException e) when (e.Refused is null)
            {
                return e.Reply;
            }
            if (Array.FindIndex(call.Keys, key => !eval.Keys.Contains(key)) is >= 0 and var undeclared)
                throw new CommandException(
                    $"ERR the script uses the key '{call.Keys[undeclared].Text}', which it did not declare, so it was"
                    + " stopped and changed nothing: pass every key in KEYS")
                {
                    Refused = "EVAL with an undeclared key",
                };
            var reply = row.Name == "time" ? _time ??= call.Apply(eval.Scope!) : call.Apply(eval.Scope!);
            return reply is { ErrorKind: ErrorKind.Final, Refused: null } ? reply : throw CommandException.Of(reply);
        }
    }
}
