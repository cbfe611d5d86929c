using System.Diagnostics;
using OrleansKv.Runner.Report;

namespace OrleansKv.Runner.Systems;

/// <summary>
/// A PostgreSQL primary with two standbys. A commit returns once the primary and either standby have synced it.
/// </summary>
/// <param name="home">The parent of the data folders and logs.</param>
/// <param name="port">The primary's port. The standbys take the next two.</param>
internal sealed class PostgresServers(string home, int port) : IDisposable
{
    private const string Installations = "/usr/lib/postgresql";
    private const string Primary = "primary";
    private static readonly string[] Standbys = ["standby1", "standby2"];
    private static readonly TimeSpan StartTimeout = TimeSpan.FromMinutes(1);

    private readonly List<Server> _servers = [];

    public int Port => port;

    public IReadOnlyList<Server> Servers => _servers;

    /// <summary>For example "PostgreSQL 15.8"; null if it is not installed.</summary>
    public static string? Version => Directory.Exists(Installations)
        && MachineFacts.Output(Program("postgres"), "--version")?.Split(' ') is [_, _, var number, ..]
            ? $"PostgreSQL {number}"
            : null;

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private static string Unprivileged =>
        Environment.IsPrivilegedProcess ? "env -C / setpriv --reuid=65534 --regid=65534 --clear-groups" : "";

    private string Data => Path.Combine(home, "postgres");

    private string Log => Path.Combine(home, "postgres.log");

    /// <summary>Completes when both standbys are members of the synchronous quorum.</summary>
    public async Task StartAsync()
    {
        Directory.CreateDirectory(Data);
        if (Environment.IsPrivilegedProcess) await Server.RunAsync($"chown 65534 '{Data}'", Log);
        await Server.RunAsync(
            $"{Unprivileged} {Program("initdb")} -D '{Data}/{Primary}' -A trust -U bench --locale C", Log);
        foreach (var standby in Standbys)
        {
            await Server.RunAsync($"cp -a '{Data}/{Primary}' '{Data}/{standby}'", Log);
            await Server.RunAsync($"{Unprivileged} touch '{Data}/{standby}/standby.signal'", Log);
        }
        Start(Primary, $"synchronous_standby_names='ANY 1 ({string.Join(", ", Standbys)})'");
        foreach (var standby in Standbys)
            Start(standby, $"primary_conninfo='host=127.0.0.1 port={port} user=bench application_name={standby}'");
        var start = Stopwatch.GetTimestamp();
        while (Query("SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'") != $"{Standbys.Length}")
        {
            if (_servers.Any(server => server.HasEnded) || Stopwatch.GetElapsedTime(start) > StartTimeout)
                throw new BenchException($"PostgreSQL does not start with its standbys; see {Log}");
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
    }

    public void Dispose()
    {
        _servers.ForEach(server => server.Dispose());
        _servers.Clear();
    }

    /// <summary>The path of a program of the newest installed version.</summary>
    private static string Program(string name) =>
        Path.Combine(Directory.GetDirectories(Installations).Max() ?? Installations, "bin", name);

    /// <remarks>The defaults of <c>fsync</c> and <c>synchronous_commit</c> are "on".</remarks>
    private void Start(string name, string replication) => _servers.Add(Server.Start(
        $"{Unprivileged} {Program("postgres")} -D '{Data}/{name}' -k '' -h 127.0.0.1 -p {port + _servers.Count}"
        + $" -c shared_buffers=256MB -c wal_retrieve_retry_interval=100ms -c {replication}",
        Log));

    private string? Query(string text) =>
        MachineFacts.Output(Program("psql"), "-XAtc", text, $"postgresql://bench@127.0.0.1:{port}/postgres");
}
