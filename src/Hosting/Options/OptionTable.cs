using OrleansKv.Replication.Clocks;

namespace OrleansKv.Hosting.Options;

/// <summary>All options of a node. docs/configuration.md has the same table.</summary>
/// <remarks>
/// A property that is added to a section's class automatically becomes an option: in the cluster file, as a variable,
/// and in 'kv config check'. Unknown names are errors; Microsoft.Extensions.Configuration would ignore them.
/// </remarks>
/// <param name="limits">
/// An object with the defaults of the "limits" section; null to leave that section unchecked.
/// </param>
internal sealed class OptionTable(object? limits = null)
{
    /// <summary>The path of the default cluster file. Used if it exists and no other cluster file is named.</summary>
    public const string DefaultConfig = "/etc/orleanskv/cluster.json";

    public const string DefaultData = "/var/lib/orleanskv";

    public IReadOnlyList<NodeOption> All { get; } =
    [
        new("config", OptionKind.Text, "a file", DefaultConfig) { Flag = "--config", IsInFile = false },
        new("node", OptionKind.Text, "A to Z", "the node whose address is this machine's")
        {
            Flag = "--node",
            IsInFile = false,
            Words = [.. Enumerable.Range(1, NodeId.Last).Select(number => $"{new NodeId((byte)number)}")],
        },
        new("data", OptionKind.Text, "a folder", DefaultData) { Flag = "--data", IsInFile = false },
        new("restore", OptionKind.Text, "a backup file", "none") { Flag = "--restore", IsInFile = false },
        new("log-limit", OptionKind.Number, LogLimit.Allowed, "no limit")
        {
            Flag = "--log-limit",
            IsInFile = false,
            Range = LogLimit,
        },
        .. Section("log", new LogOptions()).Select(option => option with
        {
            Flag = $"--{option.Name.Replace('.', '-')}",
        }),
        new("insecure", OptionKind.Switch, "true, false", "false") { Flag = "--insecure" },
        new("nodes", OptionKind.Nodes, "hosts, or nodes with addresses", ""),
        new("hosts", OptionKind.List, "host names", ""),
        new("redis", OptionKind.Text, "a host and a port", "no Redis port"),
        new("redisOrder", OptionKind.Text, "connection, key", "connection") { Words = ["connection", "key"] },
        .. Section("tls", new ClusterTls()),
        new("membership", OptionKind.Text, "quorum, none, or a database", "quorum")
        {
            Words = [MembershipOptions.Quorum.Invariant, MembershipOptions.None],
        },
        .. Section("membership", new MembershipOptions("", "")),
        .. Section("timing", new ReplicationTiming()),
        .. Section("disk", new DiskOptions()),
        .. Section("backup", new BackupOptions()),
        .. limits is null ? [new("limits", OptionKind.Section, "", "")] : Section("limits", limits),
    ];

    private static OptionRangeAttribute LogLimit => new(1, 10_000, "MiB");

    public NodeOption? Find(string name) =>
        All.FirstOrDefault(option => option.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    public bool IsSection(string name) =>
        All.Any(option => option.Name.StartsWith(name + ".", StringComparison.OrdinalIgnoreCase));

    private static IEnumerable<NodeOption> Section(string name, object defaults) =>
        defaults.GetType().GetProperties()
            .Where(property => property.SetMethod is not null)
            .Select(property => NodeOption.Of(name, property, defaults));
}
