using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Commands.RedisCommand;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that delete, rename or copy keys, or ask whether they exist.</summary>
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
        Edit("rename", 3, KeyPlaces.Two, (_, keys) => Rename(keys[0], keys[1], replaces: true)),
        Edit("renamenx", 3, KeyPlaces.Two, (_, keys) => Rename(keys[0], keys[1], replaces: false)),
        Edit("copy", -3, KeyPlaces.Two, (call, keys) => Copy(call, keys[0], keys[1])),
        Alone("flushall", -1, Role.Admin, call => ClearAsync(call, Enumerable.Range(0, Databases.Count))),
        Alone("flushdb", -1, Role.Admin, call => ClearAsync(call, [call.Session.Database])),
    ];

    public static CommandException NoDigests(string option) =>
        CommandException.NotSupported(option, "compare the value itself with IFEQ or IFNE");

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

    private static RespReply Rename(KeyDraft from, KeyDraft to, bool replaces)
    {
        if (!from.Exists) throw CommandException.NoSuchKey;
        if (to.Exists && !replaces) return 0;
        if (from == to) return RespReply.Ok;
        to.CopyFrom(from);
        from.Delete();
        return replaces ? RespReply.Ok : 1;
    }

    private static RespReply Copy(RedisCall call, KeyDraft from, KeyDraft to)
    {
        var replaces = false;
        for (var i = 3; i < call.Count; i++)
            if (call.Word(i) == "REPLACE") replaces = true;
            else if (call.Word(i) != "DB" || i + 1 == call.Count) throw CommandException.Syntax;
            else if (Databases.Of(call, ++i) != call.Session.Database)
                throw CommandException.NotSupported("COPY DB", Databases.AreApart);
        if (from == to) throw new CommandException("ERR source and destination objects are the same");
        if (!from.Exists || (to.Exists && !replaces)) return 0;
        to.CopyFrom(from);
        return 1;
    }

    /// <summary>
    /// Runs FLUSHDB or FLUSHALL. Database 0 is cleared first and atomically, so nothing is deleted if that is refused.
    /// Other databases are deleted key by key.
    /// </summary>
    private static async ValueTask<RespReply> ClearAsync(RedisCall call, IEnumerable<int> databases)
    {
        if (call.Count > 2 || (call.Count == 2 && call.Word(1) is not ("SYNC" or "ASYNC")))
            throw CommandException.Syntax;
        call.Audit();
        foreach (var caller in databases.Select(database => Databases.In(call.Caller, database)))
            try
            {
                if (caller.Application is not null) await ScanCommands.DeleteAllAsync(call, caller);
                else await AbsentWatches.ClearAsync(call, caller);
            }
            catch (CommandException e) when (caller.Application is not null && e.Kind != ErrorKind.Final)
            {
                throw CommandException.Unknown($"Some of the keys may be left: send it again. {e.Message}");
            }
        return RespReply.Ok;
    }
}
