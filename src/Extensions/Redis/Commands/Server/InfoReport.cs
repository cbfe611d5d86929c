using System.Net;
using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Commands;

/// <summary>The reply to INFO. A field that the node does not measure is left out.</summary>
internal sealed class InfoReport(RedisCall call)
{
    private readonly ClusterStatus _status = call.Node.View.Status;
    private readonly RedisClients _clients = call.Node.Clients;

    private readonly HashSet<string> _asked =
        Enumerable.Range(1, call.Count - 1).Select(call.Word).ToHashSet(StringComparer.OrdinalIgnoreCase);

    public async ValueTask<RespReply> CountAndWriteAsync()
    {
        if (IsAsked("Keyspace")) await call.Node.Census.RefreshAsync();
        return Write();
    }

    public RespReply Write()
    {
        (string Name, Func<IEnumerable<string>> Lines)[] sections =
        [
            ("Server", Server), ("Clients", Clients), ("Memory", Memory),
            ("Persistence", () => ["loading:0", "rdb_bgsave_in_progress:0", "aof_rewrite_in_progress:0"]),
            ("Stats", Stats), ("Replication", Replication), ("CPU", Processor),
            ("Cluster", () => ["cluster_enabled:0"]), ("Keyspace", Keyspace),
        ];
        return RespReply.Verbatim(string.Join("\r\n",
            from section in sections
            where IsAsked(section.Name)
            select string.Join("\r\n", [$"# {section.Name}", .. section.Lines(), ""])));
    }

    private static string[] Memory()
    {
        var bytes = Environment.WorkingSet;
        return
        [
            $"used_memory:{bytes}", $"used_memory_human:{bytes / (1024.0 * 1024):F2}M", $"used_memory_rss:{bytes}",
            "maxmemory:0", "maxmemory_policy:noeviction",
        ];
    }

    private static string[] Processor() =>
    [
        $"used_cpu_sys:{Environment.CpuUsage.PrivilegedTime.TotalSeconds:F6}",
        $"used_cpu_user:{Environment.CpuUsage.UserTime.TotalSeconds:F6}",
    ];

    private bool IsAsked(string section) =>
        _asked.Count == 0 || _asked.Overlaps([section, "all", "default", "everything"]);

    private string[] Server()
    {
        var uptime = (long)(_status.Process?.UptimeSeconds ?? 0);
        return
        [
            $"redis_version:{RedisLimits.RedisVersion}", "server_name:orleanskv",
            $"redis_mode:{(call.Session.IsOfSentinel == true ? "sentinel" : "standalone")}",
            $"process_id:{Environment.ProcessId}", $"run_id:{call.Node.RunId}",
            $"tcp_port:{(call.Session.Connection.LocalEndPoint as IPEndPoint)?.Port}",
            $"uptime_in_seconds:{uptime}", $"uptime_in_days:{uptime / TimeSpan.SecondsPerDay}",
            $"orleanskv_node:{_status.Node}", $"orleanskv_ready:{(_status.Ready ? 1 : 0)}",
        ];
    }

    private string[] Clients() =>
    [
        $"connected_clients:{_clients.Open.Count}", $"maxclients:{call.Node.Limits.MaxConnections}",
        "blocked_clients:0",
    ];

    private string[] Stats() =>
    [
        $"total_connections_received:{_clients.Accepted}", $"total_commands_processed:{_clients.Commands}",
        $"instantaneous_ops_per_sec:{_clients.CommandsPerSecond}", "evicted_keys:0",
    ];

    private string[] Replication() => _clients.IsPrimaryFor(call.Session)
        ? ["role:master", "connected_slaves:0"]
        : ["role:slave", "master_link_status:down", "connected_slaves:0"];

    /// <summary>
    /// The Keyspace section: database 0, and the other databases that the caller may read. Until database 0 has been
    /// counted, the local replica's key count is shown.
    /// </summary>
    private IEnumerable<string> Keyspace()
    {
        var stored = _status.Nodes.FirstOrDefault(node => node.Node == _status.Node)?.Keys ?? 0;
        foreach (var (number, counted) in call.Node.Census.Latest.Index())
            if ((counted ?? new(number == 0 ? stored : 0, 0, 0)) is { Keys: > 0 } size
                && (number == 0 || Databases.In(call.Caller, number).Lacks(Role.Read, "") is null))
                yield return
                    $"db{number}:keys={size.Keys},expires={size.Expiring},avg_ttl={size.AverageTtl},subexpiry=0";
    }
}
