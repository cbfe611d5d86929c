using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>The cluster file: all nodes of a cluster are started with the same file.</summary>
/// <param name="Limits">The limits of the HTTP API, which parses them; null: the defaults.</param>
/// <param name="Hosts">
/// The host names by which clients call the nodes, besides localhost, IP addresses and the addresses of the nodes;
/// "*.example.com" is every name that ends in ".example.com".
/// </param>
/// <param name="Level">The lowest level that is logged.</param>
/// <param name="Format">How the lines of the log are written.</param>
/// <param name="Disk">How much of their disks the nodes may fill; null: the defaults.</param>
/// <param name="Tls">Null: no encryption and no credentials.</param>
/// <param name="Insecure">Nodes may listen beyond this machine without TLS.</param>
public sealed record ClusterFile(
    IReadOnlyDictionary<NodeId, NodeAddress> Nodes, MembershipOptions? Membership, ReplicationTiming Timing,
    JsonElement? Limits = null, IReadOnlyList<string>? Hosts = null, LogLevel Level = LogLevel.Information,
    LogFormat Format = LogFormat.Text, DiskOptions? Disk = null, ClusterTls? Tls = null, bool Insecure = false)
{
    /// <exception cref="StartException">
    /// The file cannot be read, or has an invalid value.
    /// </exception>
    public static ClusterFile Read(string path) => Of(Settings.Read(path));

    /// <summary>The cluster file with what the environment and the command line override.</summary>
    /// <exception cref="StartException">A value is invalid; the exception has all problems that were found.</exception>
    public static ClusterFile Of(Settings given)
    {
        var problems = given.Problems;
        if (given["nodes"] is null) problems.ThrowIfAny(); // they may be the reason
        var nodes = problems.Collect(() => NodeList.Read(given));
        var tls = problems.Collect(() => given.Section<ClusterTls>("tls")?.Checked(given));
        var hosts = problems.Collect(() => CheckedHosts(given));
        var timing = given.Section<ReplicationTiming>("timing") ?? new();
        if (timing.Suspicion < 3 * timing.Ping)
            problems.Add(
                $"{given.Where("timing.suspicion")} is {timing.Suspicion} ms and {given.Where("timing.ping")}"
                + $" {timing.Ping} ms: a peer is suspected after three pings at the earliest, so raise the first or"
                + " lower the second");
        problems.ThrowIfAny();
        return new(
            nodes!, MembershipOptions.Of(given, nodes!.Values), timing, ApiLimits(given), hosts,
            new LogOptions(given.Text("log.level") ?? new LogOptions().Level).Lowest,
            Enum.Parse<LogFormat>(given.Text("log.format") ?? new LogOptions().Format, ignoreCase: true),
            given.Section<DiskOptions>("disk"), tls, given["insecure"]?.Value.GetValue<bool>() ?? false);
    }

    private static JsonElement? ApiLimits(Settings given) =>
        (given["limits"]?.Value ?? given.Section("limits"))?.Deserialize<JsonElement>();

    private static string[] CheckedHosts(Settings given)
    {
        var hosts = given["hosts"]?.Value.Deserialize<string[]>() ?? [];
        foreach (var name in hosts)
            if (Uri.CheckHostName(name.StartsWith("*.", StringComparison.Ordinal) ? name[2..] : name)
                != UriHostNameType.Dns)
                throw new StartException(
                    $"{given.Where("hosts")} has '{name}', which is not a host name such as kv.example.com or"
                    + " *.example.com: write no scheme, port or path; IP addresses need no entry");
        return hosts;
    }
}

/// <summary>
/// The object "disk" of the cluster file: when values are refused because a disk is nearly full, and how fast disks are
/// verified and filled in the background.
/// </summary>
/// <param name="ReserveMiB">
/// Free space, 1 to 1,048,576 MiB. Default: 256, or 5% of a disk smaller than 5 GiB.
/// </param>
/// <param name="QuotaMiB">Size of the store of one node, 16 to 1,048,576 MiB. Default: no quota.</param>
/// <param name="ScrubMiBPerSecond">
/// What the scrub reads, 1 to 1,024 MiB/s; 0: off. Default 4: a tenth of what a slow disk can do, and 340 GiB a day.
/// </param>
/// <param name="VerifyMiBPerSecond">
/// What each replica reads to be compared with the others, about once a day, 1 to 1,024 MiB/s; 0: off. Default 4.
/// </param>
/// <param name="CatchUpRecordsPerSecond">
/// Records that a node fetches when it has missed them or has a new disk, 100 to 1,000,000 per second; 0: no bound.
/// Default 2,000: a million keys in 8 minutes. Each full 16 KiB of a value counts as one more.
/// </param>
public sealed record DiskOptions(
    [property: OptionRange(1, DiskOptions.Highest, "MiB")]
    [property: DisplayFormat(NullDisplayText = "256 MiB, or 5% of a disk smaller than 5 GiB")]
    int? ReserveMiB = null,
    [property: OptionRange(16, DiskOptions.Highest, "MiB"), DisplayFormat(NullDisplayText = "no quota")]
    int? QuotaMiB = null,
    [property: OptionRange(1, DiskOptions.Fastest, "MiB/s", Zero = "no scrub")]
    int ScrubMiBPerSecond = 4,
    [property: OptionRange(1, DiskOptions.Fastest, "MiB/s", Zero = "no comparison")]
    int VerifyMiBPerSecond = 4,
    [property: OptionRange(100, 1_000_000, "records per second", Zero = "no bound")]
    int CatchUpRecordsPerSecond = ReplicaOptions.UsualCatchUpRecords)
{
    private const int Highest = 1024 * 1024;
    private const int Fastest = 1024;

    public long ScrubBytes => ScrubMiBPerSecond * 1024L * 1024;

    public long VerifyBytes => VerifyMiBPerSecond * 1024L * 1024;

    public long? ReserveBytes => ReserveMiB * 1024L * 1024;

    public long? QuotaBytes => QuotaMiB * 1024L * 1024;
}

/// <summary>The object "log" of the cluster file.</summary>
/// <param name="Level">The lowest level that is logged.</param>
/// <param name="Format">How the lines of the log are written: see <see cref="LogFormat"/>.</param>
public sealed record LogOptions(
    [property: AllowedValues(
        "trace", "verbose", "debug", "information", "info", "notice", "warning", "warn", "error", "err", "critical",
        "crit", "fatal")]
    [property: Description("trace, debug, information, warning, error")]
    string Level = "information",
    [property: AllowedValues("text", "json", "systemd")] string Format = "text")
{
    /// <summary>The level as a number, also if it was given by the name that other programs use.</summary>
    internal LogLevel Lowest => Level.ToUpperInvariant() switch
    {
        "VERBOSE" => LogLevel.Trace,
        "INFO" or "NOTICE" => LogLevel.Information,
        "WARN" => LogLevel.Warning,
        "ERR" => LogLevel.Error,
        "CRIT" or "FATAL" => LogLevel.Critical,
        _ => Enum.Parse<LogLevel>(Level, ignoreCase: true),
    };
}

/// <summary>How a node writes the lines of its log.</summary>
public enum LogFormat
{
    /// <summary>For people: date and time, level, source, message.</summary>
    Text,

    /// <summary>One JSON object a line.</summary>
    Json,

    /// <summary>With the priorities of syslog, for the journal of systemd, which adds the time.</summary>
    Systemd,
}

/// <summary>Where the membership table of the silos is; used only with Orleans.</summary>
/// <param name="Invariant">
/// "quorum" (in the store itself), "System.Data.SQLite" (a file, one machine) or "Npgsql" (PostgreSQL).
/// </param>
/// <param name="ConnectionString">Of the database; empty for "quorum".</param>
public sealed record MembershipOptions(
    [property: Description("System.Data.SQLite, Npgsql")] string Invariant,
    [property: Description("a connection string"), PasswordPropertyText(true)] string ConnectionString)
{
    /// <summary>The nodes run without silos.</summary>
    public const string None = "none";

    /// <summary>The table is in the store itself.</summary>
    public static readonly MembershipOptions Quorum = new("quorum", "");

    /// <summary>"membership" in the cluster file: a word or a database.</summary>
    /// <returns>
    /// Null: the nodes run without silos. Without a "membership" that depends on whether they have silo addresses.
    /// </returns>
    internal static MembershipOptions? Of(Settings given, IEnumerable<NodeAddress> nodes)
    {
        if (given.Section<MembershipOptions>("membership") is { } database) return database;
        return given.Text("membership") is { } word
            ? word.Equals(None, StringComparison.OrdinalIgnoreCase) ? null : Quorum
            : nodes.Any(node => node.Silo is not null) ? Quorum : null;
    }
}
