using System.Buffers;
using System.Globalization;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that describe the node. To a client every node that serves is a standalone primary.</summary>
internal static class InfoCommands
{
    private const string Events = "notify-keyspace-events";

    /// <summary>
    /// The fixed value of notify-keyspace-events: del, set and expired, on both the per-key and the per-event channels.
    /// </summary>
    private const string EventFlags = "g$xKE";

    /// <summary>
    /// The notify-keyspace-events flags that CONFIG SET accepts. Their changes are either always reported or, like
    /// evictions, never happen.
    /// </summary>
    private static readonly SearchValues<byte> Covered = SearchValues.Create("KEAg$lshzxetd"u8);

    public static readonly RedisCommand[] All =
    [
        RedisCommand.Plain("time", 1, Time),
        RedisCommand.Alone("info", -1, Role.Read, call => new InfoReport(call).CountAndWriteAsync())
            with { OnDrafts = (call, _) => new InfoReport(call).Write() },
        RedisCommand.View("memory", -2, MeasuredKey, MemoryUsage),
        RedisCommand.Plain("config", -2, Config) with { NoScript = true, RunsAlone = true },
        RedisCommand.Plain("command", -1, Commands),
        RedisCommand.Plain("role", 1, call => call.Node.Clients.IsPrimaryFor(call.Session)
            ? RespReply.Array(Bulk("master"), 0, RespReply.Array())
            : RespReply.Array(Bulk("slave"), Bulk("?"), 0, Bulk("connect"), -1)),
        RedisCommand.Plain("cluster", -2, _ => Error("ERR This instance has cluster support disabled"))
            with { NoScript = true },
        RedisCommand.Alone("wait", 3, Role.Read, call => new(Wait(call))),
    ];

    private static RespReply Number(long number) => Bulk(number.ToString(CultureInfo.InvariantCulture));

    private static RespReply Time(RedisCall call)
    {
        var (seconds, microseconds) = Math.DivRem(call.Node.Clock.Next(), TimeSpan.MicrosecondsPerSecond);
        return RespReply.Array(Number(seconds), Number(microseconds));
    }

    /// <summary>Answers WAIT immediately, since every acknowledged write is already on a majority.</summary>
    /// <returns>The size of a majority, less one for the primary that Redis does not count.</returns>
    private static RespReply Wait(RedisCall call)
    {
        call.Integer(1);
        if (call.Integer(2, "ERR timeout is not an integer or out of range") < 0)
            throw new CommandException("ERR timeout is negative");
        // Report a failed write as an error. A count of 0 would satisfy WAIT 0, and is normal for a single node.
        return call.Session.TakeFailure()
            ? throw new CommandException(
                "ERR an earlier change on this connection was not stored, or may not have been: see its reply")
            : call.Node.View.Status.Nodes.Count(node => node.Voter) / 2;
    }

    private static IEnumerable<int> MeasuredKey(RedisCall call) => call.Word(1) switch
    {
        "USAGE" => call.Count > 2 ? [2] : throw ConnectionCommands.SubcommandArity(call),
        "STATS" or "DOCTOR" or "PURGE" or "MALLOC-STATS" or "HELP" =>
            throw CommandException.NotSupported($"MEMORY {call.Word(1)}", "use MEMORY USAGE or INFO"),
        _ => throw ConnectionCommands.NoSubcommand(call),
    };

    private static RespReply MemoryUsage(RedisCall call, KeyDraft[] keys)
    {
        for (var i = 3; i < call.Count; i += 2)
            if (call.Word(i) != "SAMPLES" || i + 1 == call.Count || call.Integer(i + 1) < 0)
                throw CommandException.Syntax;
        return keys[0].Exists ? call[2].Length + keys[0].Encoded.Bytes.Length : Null;
    }

    private static RespReply Config(RedisCall call) => (call.Word(1), call.Count) switch
    {
        ("GET", > 2) => Settings(call),
        ("SET", 4) when call.Text(2).Equals(Events, StringComparison.OrdinalIgnoreCase) =>
            call[3].AsSpan().ContainsAny("KE"u8) && !call[3].AsSpan().ContainsAnyExcept(Covered)
                ? Ok
                : throw CommandException.NotSupported(
                    $"this value of {Events}", $"it is always {EventFlags} (set, del and expired), so just subscribe"),
        ("GET", _) or ("SET", < 4) => throw ConnectionCommands.SubcommandArity(call),
        ("SET" or "REWRITE" or "RESETSTAT" or "HELP", _) => throw CommandException.NotSupported(
            $"CONFIG {call.Word(1)}", "read with CONFIG GET, and change options in the cluster file"),
        _ => throw ConnectionCommands.NoSubcommand(call),
    };

    private static RespReply Settings(RedisCall call)
    {
        var limits = call.Node.Limits;
        (string Name, RespReply Value)[] settings =
        [
            ("appendfsync", Bulk("always")), ("appendonly", Bulk("yes")), ("save", Bulk("")),
            ("cluster-enabled", Bulk("no")), ("databases", Number(Databases.Count)), ("timeout", Number(0)),
            ("maxclients", Number(limits.MaxConnections)), ("proto-max-bulk-len", Number(limits.MaxValueBytes)),
            ("maxmemory", Number(0)), ("maxmemory-policy", Bulk("noeviction")), (Events, Bulk(EventFlags)),
        ];
        call.Session.IsOfSentinel ??= false;
        var budget = new MatchBudget();
        var patterns = call.From(2)
            .Select(name => new GlobPattern([.. name.Select(one => (byte)char.ToLowerInvariant((char)one))], budget));
        return Of(RespType.Map, settings.Where(setting => patterns.Any(pattern => pattern.Matches(setting.Name)))
            .SelectMany(setting => new[] { Bulk(AsAsked(setting.Name)), setting.Value }));

        string AsAsked(string name) => call.From(2).Select(asked => RedisCall.Quote(asked))
            .FirstOrDefault(asked => asked.Equals(name, StringComparison.OrdinalIgnoreCase), name);
    }

    private static RespReply Commands(RedisCall call) => (call.Count > 1 ? call.Word(1) : "INFO", call.Count) switch
    {
        ("INFO", <= 2) => RespReply.Array(CommandTable.All.Values.Select(Describe)),
        ("INFO", _) => RespReply.Array(call.From(2).Select(name => call.Hold(
            CommandTable.All.TryGetValue(RedisCall.Quote(name).ToLowerInvariant(), out var command)
                ? Describe(command)
                : Null,
            "ask for fewer commands"))),
        ("COUNT", 2) => CommandTable.All.Count,
        ("LIST", 2) => RespReply.Array(CommandTable.All.Keys.Select(name => Bulk(name))),
        ("COUNT", _) => throw ConnectionCommands.SubcommandArity(call),
        // After this error redis-cli shows its own help. It asks at every start, so the refusal is not counted.
        ("DOCS", _) => throw new CommandException("ERR COMMAND DOCS is not supported by OrleansKv: use COMMAND INFO"),
        ("HELP" or "GETKEYS" or "LIST", _) =>
            throw CommandException.NotSupported($"COMMAND {call.Word(1)}", "use COMMAND INFO, COUNT or LIST alone"),
        _ => throw ConnectionCommands.NoSubcommand(call),
    };

    private static RespReply Describe(RedisCommand command)
    {
        var (first, last, step) = command.Keys switch
        {
            KeyPlaces.First => (1, 1, 1),
            KeyPlaces.Two => (1, 2, 1),
            KeyPlaces.All => (1, -1, 1),
            KeyPlaces.Pairs => (1, -1, 2),
            _ => (0, 0, 0),
        };
        RespReply[] flags = command.Role > Role.Read ? [Status("write")] : first > 0 ? [Status("readonly")] : [];
        var none = Of(RespType.Set);
        return RespReply.Array(
            Bulk(command.Name), command.Arity, Of(RespType.Set, flags), first, last, step, none, none, none, none);
    }
}
