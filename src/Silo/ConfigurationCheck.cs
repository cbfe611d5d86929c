using System.Text.Json;
using OrleansKv.Engine;
using OrleansKv.Hosting.Options;
using OrleansKv.Replication.Cluster;
using OrleansKv.Silo.Membership;

namespace OrleansKv.Silo;

/// <summary>
/// Implements 'kv config check': reads the options as a starting node does, and reports the effective values, warnings
/// and errors without starting anything.
/// </summary>
internal sealed class ConfigurationCheck(Machine machine, TextWriter output, TextWriter error)
{
    public const string Option = "--check";

    private const string Json = "--json";

    private readonly OptionTable _table = new(new LimitOptions());

    /// <param name="arguments">The arguments of a node, and --json.</param>
    /// <returns>The exit code.</returns>
    public int Run(string[] arguments)
    {
        var isJson = arguments.Contains(Json);
        var report = Check([.. arguments.Where(argument => argument != Json)]);
        if (isJson) output.WriteLine(JsonSerializer.Serialize(report, JsonSerializerOptions.Web));
        else Print(report);
        return report.Errors.Count == 0 ? 0 : ExitCodes.NotRestartable;
    }

    private ConfigurationReport Check(string[] arguments)
    {
        Settings given;
        ClusterSettings file;
        try
        {
            given = Settings.Read(_table, arguments, machine);
            file = ClusterSettings.Of(given);
        }
        catch (StartException e)
        {
            return new(null, [], [], e.Problems);
        }
        var problems = given.Problems;
        var warnings = OptionWarnings.In(file, given).ToList();
        NodeArguments? start = null;
        try
        {
            start = NodeArguments.Of(given, machine);
        }
        catch (StartException e)
        {
            // The file may be checked on a machine that will not run a node.
            warnings.Add(e.Message);
        }
        problems.Collect(() => ApiLimitsFile.Read(file.Limits));
        problems.Collect(() => (start is null ? ForEveryNode(file, given) : [start]).Select(Validated).ToArray());
        return new(start?.Node.ToString(), [.. Options(given, file, start)], warnings, problems.Found);
    }

    /// <summary>
    /// Returns the startup arguments of every node, for validation. TLS is left out, because each machine has only its
    /// own certificate.
    /// </summary>
    private static IEnumerable<NodeArguments> ForEveryNode(ClusterSettings file, Settings given) =>
        file.Nodes.Keys.Select(node => new NodeArguments(
            file.Tls is null ? file : file with { Tls = null, Insecure = true }, node,
            given.Text("data") ?? OptionTable.DefaultData));

    /// <summary>Runs the checks that a starting node makes before it touches the disk.</summary>
    private static NodeOptions Validated(NodeArguments start)
    {
        var options = start.Options();
        if (start.File.Membership is { } membership) SiloSettings.Of(options, membership);
        return options;
    }

    private IEnumerable<ReportedOption> Options(Settings given, ClusterSettings file, NodeArguments? start) =>
        from option in _table.All
        let source = given[option.Name]?.Source ?? "default"
        from used in EffectiveValues(option, given, file, start)
        where used.Value.Length > 0
        select new ReportedOption(used.Name, used.Value, source);

    private static IEnumerable<(string Name, string Value)> EffectiveValues(
        NodeOption option, Settings given, ClusterSettings file, NodeArguments? start) => option.Name switch
        {
            "config" => [(option.Name, given.File ?? "none")],
            "node" => [(option.Name, $"{start?.Node}")],
            "nodes" => file.Nodes.Select(node => ($"nodes.{node.Key}", Text(node.Value))),
            "membership" => [(option.Name, file.Membership?.Invariant ?? MembershipOptions.None)],
            "membership.invariant" => [],
            "backup.folder" when file.Backup.Folder is { Length: > 0 } folder => [(option.Name, folder)],
            _ => [(option.Name, given[option.Name] is { } setting ? Text(setting) : option.Default)],
        };

    private static string Text(NodeAddress node) => string.Join(", ", new[]
    {
        $"http {node.Http}", $"peer {node.Peer}", node.Silo is null ? null : $"silo {node.Silo}",
        node.Gateway is null ? null : $"gateway {node.Gateway}", node.Redis is null ? null : $"redis {node.Redis}",
    }.OfType<string>());

    private static string Text(Setting setting) => setting.Option.Kind == OptionKind.Number
        ? NodeOption.InUnits(setting.Value.GetValue<long>(), setting.Option.Range!)
        : setting.Shown;

    private void Print(ConfigurationReport report)
    {
        foreach (var problem in report.Errors) error.WriteLine($"error: {problem}");
        foreach (var warning in report.Warnings) error.WriteLine($"warning: {warning}");
        if (report.Errors.Count > 0) return;
        var (names, sources) = (report.Options.Max(o => o.Name.Length), report.Options.Max(o => o.Source.Length));
        foreach (var (name, value, source) in report.Options)
            output.WriteLine($"{name.PadRight(names)}  {source.PadRight(sources)}  {value}");
    }
}

/// <param name="Node">The node that this machine would run; null if that is not known.</param>
internal sealed record ConfigurationReport(
    string? Node, IReadOnlyList<ReportedOption> Options, IReadOnlyList<string> Warnings,
    IReadOnlyList<string> Errors);

/// <param name="Source">The flag, the variable or the file that has the value, or "default".</param>
internal sealed record ReportedOption(string Name, string Value, string Source);

/// <summary>Finds settings that are valid but risky or ineffective.</summary>
internal static class OptionWarnings
{
    /// <summary>
    /// The value of timing.grace, in milliseconds, below which a warning is given. Clients retry a request for half a
    /// minute, and a retry after the grace period may be applied twice.
    /// </summary>
    private const int ShortGrace = 60_000;

    /// <returns>One line for each risky setting, which says what may happen.</returns>
    public static IEnumerable<string> In(ClusterSettings file, Settings given)
    {
        if (file.Insecure && file.Tls is null)
            yield return $"{given.Where("insecure")} is true: anyone who can reach a port can change everything";
        if (file.Nodes.Count < 3)
            yield return $"{file.Nodes.Count} of the 3 recommended nodes: the store is unavailable whenever a node is"
                + " down";
        else if (file.Nodes.Count > Limits.Voters)
            yield return $"{file.Nodes.Count} nodes cannot form a new cluster: at most {Limits.Voters} of them vote";
        else if (file.Nodes.Count % 2 == 0)
            yield return $"{file.Nodes.Count} nodes tolerate no more failures than {file.Nodes.Count - 1} nodes do";
        if (file.Timing.Grace < ShortGrace)
            yield return $"{given.Where("timing.grace")} is {file.Timing.Grace} ms: a request that a client retries"
                + " later may be applied twice";
        if (file.Backup.Folder is null && (given["backup.intervalSeconds"] ?? given["backup.keep"]) is { } unused)
            yield return $"{unused.Where} has no effect: a node makes backups only if it has backup.folder";
        if (file.Backup.Folder is { Length: > 0 } folder && !Directory.Exists(Path.GetDirectoryName(folder) ?? folder))
            yield return $"{given.Where("backup.folder")} is {folder}, whose parent does not exist on this machine:"
                + " backups fail until you mount or create it";
        if (file.Disk is { ScrubMiBPerSecond: 0 })
            yield return $"{given.Where("disk.scrubMiBPerSecond")} is 0: damage is found only when a client reads it";
        if (file.Disk is { VerifyMiBPerSecond: 0 })
            yield return $"{given.Where("disk.verifyMiBPerSecond")} is 0: replicas are compared only by 'kv verify'";
        if (file.Membership is not { } membership) yield break;
        var machines = file.Nodes.Values.Select(node => node.PeerHost).Distinct().Count();
        if (membership.Invariant == MembershipSchema.Sqlite && machines > 1)
            yield return "the membership is in SQLite, a file on one machine, and the nodes are on several:"
                + " use \"quorum\"";
        if (given["membership.connectionString"] is { IsFromFile: true }
            && membership.ConnectionString.Contains("password", StringComparison.OrdinalIgnoreCase))
            yield return $"there is a password in {given.File}: name a file that has the connection string in"
                + " ORLEANSKV_MEMBERSHIP__CONNECTIONSTRING_FILE";
    }
}
