using OrleansKv.Api.Security;
using OrleansKv.Redis.Keys;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that delete keys, or ask whether they exist.</summary>
internal static class KeyCommands
{
    public static readonly RedisCommand[] All =
    [
        new("del", -2, Role.Write, DeleteAsync, KeyPlaces.All),
        new("unlink", -2, Role.Write, DeleteAsync, KeyPlaces.All),
        new("delex", -2, Role.Write, DeleteIfAsync),
        new("delifeq", 3, Role.Write, call => call.EditAsync(key => DeleteIf(key, key.Has(call[2])))),
        new("exists", -2, Role.Read, CountAsync, KeyPlaces.All),
        new("touch", -2, Role.Read, CountAsync, KeyPlaces.All),
        new("type", 2, Role.Read, call => call.ViewAsync(key => RespReply.Status(NameOf(key.Type)))),
        RedisCommand.Alone("flushall", -1, Role.Admin, ClearAsync),
        RedisCommand.Alone("flushdb", -1, Role.Admin, ClearAsync),
    ];

    public static string NameOf(RedisType type) => type.ToString().ToLowerInvariant();

    public static CommandException NoDigests(string option) =>
        CommandTable.NotSupported(option, "compare the value itself with IFEQ or IFNE");

    public static RespReply DeleteIf(KeyDraft key, bool holds)
    {
        if (holds) key.Delete();
        return holds;
    }

    /// <summary>The store would also delete a value that is overdue, and count it; a read lets that expire.</summary>
    private static async ValueTask<RespReply> DeleteAsync(RedisCall call)
    {
        var keys = call.Node.Keys;
        var deleted = await call.EachAsync([.. call.Keys.Distinct()], async (Key key) =>
            await keys.ReadAsync(key) is not null && await call.WriteAsync(key, Change.Delete(keys.NextId())));
        return deleted.Count(isDeleted => isDeleted);
    }

    private static ValueTask<RespReply> DeleteIfAsync(RedisCall call) => call.Count switch
    {
        2 => DeleteAsync(call),
        4 => call.EditAsync(key => DeleteIf(key, key.Exists && Holds(call, key))),
        _ => throw CommandException.Arity(call.Command.Name),
    };

    private static bool Holds(RedisCall call, KeyDraft key) => call.Word(2) switch
    {
        _ when key.Type != RedisType.String =>
            throw new CommandException("ERR Key should be of string type if conditions are specified"),
        "IFEQ" => key.Has(call[3]),
        "IFNE" => !key.Has(call[3]),
        "IFDEQ" or "IFDNE" => throw NoDigests(call.Word(2)),
        _ => throw new CommandException("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"),
    };

    private static async ValueTask<RespReply> CountAsync(RedisCall call) =>
        (await call.EachAsync(call.Keys, async key => await call.Node.Keys.ReadAsync(key) is not null))
        .Count(exists => exists);

    private static async ValueTask<RespReply> ClearAsync(RedisCall call)
    {
        if (call.Count > 2 || (call.Count == 2 && call.Word(1) is not ("SYNC" or "ASYNC")))
            throw CommandException.Syntax;
        call.Audit();
        await call.Node.Keys.ClearAsync();
        return RespReply.Ok;
    }
}
