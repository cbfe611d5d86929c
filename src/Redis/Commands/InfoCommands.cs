using System.Buffers;
using System.Globalization;
using System.Net;
using OrleansKv.Redis.Wire;
using static OrleansKv.Redis.Wire.RespReply;

namespace OrleansKv.Redis.Commands;

/// <summary>Commands that describe the node. To a client every node is a standalone primary.</summary>
internal static class InfoCommands
{
    private const string Events = "notify-keyspace-events";

    /// <summary>What is always sent: del, set and expired, to both kinds of channels.</summary>
    private const string EventFlags = "g$xKE";

    /// <summary>
    /// The flags that ask for changes of keys. Each such change is reported, or cannot happen here, like an eviction.
    /// </summary>
    private static readonly SearchValues<byte> Covered = SearchValues.Create("KEAg$lshzxetd"u8);

    public static readonly RedisCommand[] All =
    [
        RedisCommand.Plain("time", 1, Time),
        RedisCommand.Plain("info", -1, Info),
        RedisCommand.Plain("config", -2, Config) with { NoScript = true, RunsAlone = true },
        RedisCommand.Plain("command", -1, Commands),
        RedisCommand.Plain("role", 1, _ => RespReply.Array(Bulk("master"), 0, RespReply.Array())),
        RedisCommand.Plain("cluster", -2, _ => Error("ERR This instance has cluster support disabled"))
            with { NoScript = true },
        RedisCommand.Alone("wait", 3, Role.Read, call => new(Wait(call))),
    ];

    private static RespReply Number(long number) => Bulk(number.ToString(CultureInfo.InvariantCulture));

    private static RespReply Time(RedisCall call)
    {
        var (seconds, milliseconds) = Math.DivRem(call.Node.Hosting.Now(), 1000);
        return RespReply.Array(Number(seconds), Number(milliseconds * 1000));
    }

    /// <returns>The replicas, besides the first, that every acknowledged change is on.</returns>
    private static RespReply Wait(RedisCall call)
    {
        call.Integer(1);
        if (call.Integer(2, "ERR timeout is not an integer or out of range") < 0)
            throw new CommandException("ERR timeout is negative");
        // Not 0: that would satisfy WAIT 0, and is the usual answer of a single node.
        return call.Session.TakeFailure()
            ? throw new CommandException(
                "ERR an earlier change on this connection was not stored, or may not have been: see its reply")
            : call.Node.View.Status.Nodes.Count(node => node.Voter) / 2;
    }

    private static RespReply Info(RedisCall call)
    {
        var status = call.Node.View.Status;
        var keys = status.Nodes.FirstOrDefault(node => node.Node == status.Node)?.Keys;
        (string Name, string[] Lines)[] sections =
        [
            ("Server",
            [
                $"redis_version:{RedisLimits.RedisVersion}", "server_name:orleanskv",
                $"redis_mode:{(call.Session.IsOfSentinel == true ? "sentinel" : "standalone")}",
                $"process_id:{Environment.ProcessId}",
                $"tcp_port:{(call.Session.Connection.LocalEndPoint as IPEndPoint)?.Port}",
                $"orleanskv_node:{status.Node}", $"orleanskv_ready:{(status.Ready ? 1 : 0)}",
            ]),
            ("Clients", [$"maxclients:{call.Node.Limits.MaxConnections}"]),
            ("Memory", [$"used_memory:{Environment.WorkingSet}", "maxmemory:0", "maxmemory_policy:noeviction"]),
            ("Persistence", ["loading:0"]),
            ("Replication", ["role:master", "connected_slaves:0"]),
            ("Cluster", ["cluster_enabled:0"]),
            ("Keyspace", keys > 0 ? [$"db0:keys={keys}"] : []),
        ];
        var asked = Enumerable.Range(1, call.Count - 1).Select(call.Word).ToHashSet(StringComparer.OrdinalIgnoreCase);
        var isAll = asked.Count == 0 || asked.Overlaps(["all", "default", "everything"]);
        return Verbatim(string.Join("\r\n",
            from section in sections
            where isAll || asked.Contains(section.Name)
            select string.Join("\r\n", [$"# {section.Name}", .. section.Lines, ""])));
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
