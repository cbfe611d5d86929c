using System.Text.Json;
using Microsoft.Extensions.Logging;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;

namespace OrleansKv.Hosting.Options;

/// <summary>
/// A node's effective settings from the <see cref="ClusterFile"/>, environment variables and flags: validated, and with
/// defaults filled in.
/// </summary>
/// <param name="Limits">The "limits" section, not parsed yet; null for the defaults.</param>
/// <param name="Hosts">
/// The host names by which clients call the nodes, besides localhost, IP addresses and the addresses of the nodes;
/// "*.example.com" is every name that ends in ".example.com".
/// </param>
/// <param name="Level">The lowest level that is logged.</param>
/// <param name="Format">How the lines of the log are written.</param>
/// <param name="Disk">How much of their disks the nodes may fill; null: the defaults.</param>
/// <param name="Tls">The TLS settings; null for no encryption and no authentication.</param>
/// <param name="Insecure">Whether nodes may listen on addresses other than loopback without TLS.</param>
internal sealed record ClusterSettings(
    IReadOnlyDictionary<NodeId, NodeAddress> Nodes, MembershipOptions? Membership, ReplicationTiming Timing,
    JsonElement? Limits = null, IReadOnlyList<string>? Hosts = null, LogLevel Level = LogLevel.Information,
    LogFormat Format = LogFormat.Text, DiskOptions? Disk = null, ClusterTls? Tls = null, bool Insecure = false)
{
    public BackupOptions Backup { get; init; } = new();

    /// <summary>Whether the Redis port keeps a connection's commands in order only if they use the same key.</summary>
    public bool RedisOrdersByKey { get; init; }

    /// <exception cref="StartException">
    /// The file cannot be read, or has an invalid value.
    /// </exception>
    public static ClusterSettings Read(string path) => Of(Settings.Read(path));

    /// <summary>
    /// Builds the settings from the cluster file and the overrides from the environment and the command line.
    /// </summary>
    /// <exception cref="StartException">A value is invalid; the exception has all problems that were found.</exception>
    public static ClusterSettings Of(Settings given)
    {
        var problems = given.Problems;
        if (given["nodes"] is null) problems.ThrowIfAny(); // they may be the reason
        var nodes = problems.Collect(() => NodeList.Read(given));
        var tls = problems.Collect(() => given.Section<ClusterTls>("tls")?.Checked(given));
        var hosts = problems.Collect(() => CheckedHosts(given));
        var backup = problems.Collect(
            () => given.Section<BackupOptions>("backup")?.Resolved(given.File, given.Where("backup.folder")));
        var timing = given.Section<ReplicationTiming>("timing") ?? new();
        if (timing.Suspicion < 3 * timing.Ping)
            problems.Add(
                $"{given.Where("timing.suspicion")} is {timing.Suspicion} ms and {given.Where("timing.ping")}"
                + $" {timing.Ping} ms: a peer is suspected after three pings at the earliest, so raise the first or"
                + " lower the second");
        problems.ThrowIfAny();
        return new(
            nodes!, MembershipOf(given, nodes!.Values), timing, ApiLimits(given), hosts,
            new LogOptions(given.Text("log.level") ?? new LogOptions().Level).Lowest,
            Enum.Parse<LogFormat>(given.Text("log.format") ?? new LogOptions().Format, ignoreCase: true),
            given.Section<DiskOptions>("disk"), tls, given["insecure"]?.Value.GetValue<bool>() ?? false)
        {
            Backup = backup ?? new(),
            RedisOrdersByKey = "key".Equals(given.Text("redisOrder"), StringComparison.OrdinalIgnoreCase),
        };
    }

    /// <returns>
    /// Where Orleans' membership table is kept; null if the nodes run without silos. If "membership" is not set, they
    /// run silos only if silo addresses are configured.
    /// </returns>
    private static MembershipOptions? MembershipOf(Settings given, IEnumerable<NodeAddress> nodes)
    {
        if (given.Section<MembershipOptions>("membership") is { } database) return database;
        var hasSilos = given.Text("membership") is { } word
            ? !word.Equals(MembershipOptions.None, StringComparison.OrdinalIgnoreCase)
            : nodes.Any(node => node.Silo is not null);
        return hasSilos ? MembershipOptions.Quorum : null;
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
