using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that delete keys, or ask whether they exist.</summary>
internal static class KeyCommands
{
    public static readonly RedisCommand[] All =
    [
        Each("del", -2, Role.Write, (call, _) => Delete(call), Total) with { OnlyDeletes = true },
        Each("unlink", -2, Role.Write, (call, _) => Delete(call), Total) with { OnlyDeletes = true },
        Edit("delex", -2, Delex),
        Edit("delifeq", 3, (call, key) => DeleteIf(key, key.Has(call[2]))),
        Each("exists", -2, Role.Read, (_, _) => new(key => key.Exists), Total),
        Each("touch", -2, Role.Read, (_, _) => new(key => key.Exists), Total),
        View("type", 2, (_, key) => RespReply.Status(key.Kind.Name())),
        Alone("flushall", -1, Role.Admin, ClearAsync),
        Alone("flushdb", -1, Role.Admin, ClearAsync),
    ];

    public static CommandException NoDigests(string option) =>
        CommandTable.NotSupported(option, "compare the value itself with IFEQ or IFNE");

    public static RespReply DeleteIf(KeyDraft key, bool holds)
    {
        if (holds) key.Delete();
        return holds;
    }

    private static KeyStep Delete(RedisCall call) =>
        new(key => DeleteIf(key, key.Exists), Change.Delete(call.Node.Engine.Ids.Next()), KeyStep.IsCommitted);

    private static KeyStep Delex(RedisCall call) => call.Count switch
    {
        2 => Delete(call),
        4 => new(key => DeleteIf(key, key.Exists && Holds(call, key))),
        _ => throw CommandException.Arity(call.Command.Name),
    };

    private static bool Holds(RedisCall call, KeyDraft key) => call.Word(2) switch
    {
        _ when key.Kind != ValueKind.String =>
            throw new CommandException("ERR Key should be of string type if conditions are specified"),
        "IFEQ" => key.Has(call[3]),
        "IFNE" => !key.Has(call[3]),
        "IFDEQ" or "IFDNE" => throw NoDigests(call.Word(2)),
        _ => throw new CommandException("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"),
    };

    private static RespReply Total(List<RespReply> replies) => replies.Sum(reply => reply.Number);

    private static async ValueTask<RespReply> ClearAsync(RedisCall call)
    {
        if (call.Count > 2 || (call.Count == 2 && call.Word(1) is not ("SYNC" or "ASYNC")))
            throw CommandException.Syntax;
        call.Audit();
        CommandException.Checked(await call.Node.Engine.ClearAsync(call.Caller, 0, CancellationToken.None));
        return RespReply.Ok;
    }
}
