using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Cli.Http;
using OrleansKv.Client.Retrying;
using Spectre.Console;

namespace OrleansKv.Cli.Local;

/// <summary>The tables of 'up' and 'status'; they fit 80 columns.</summary>
internal static class Screens
{
    public static void Nodes(Terminal terminal, LocalCluster cluster)
    {
        var table = NewTable("Node", "URL", "Redis", "Pid", "Data");
        foreach (var node in cluster.Names)
        {
            var pid = cluster.Pid(node)?.ToString(CultureInfo.InvariantCulture) ?? "-";
            Row(
                table, node, cluster.Server(node).Address, cluster.Redis(node) ?? "off", pid,
                Shorter(cluster.Home.DataFolder(node)));
        }
        terminal.Draw().Write(table);
        if (cluster.Gateways is { Count: > 0 } gateways)
            terminal.Out.WriteLine($"Orleans gateways: {string.Join(", ", gateways)}");
    }

    public static void Status(Terminal terminal, IReadOnlyList<NodeReport> reports, bool json)
    {
        if (json)
        {
            terminal.Out.WriteLine(
                JsonSerializer.Serialize(reports.ToArray(), NodeReportJson.Default.NodeReportArray));
            return;
        }
        var table = NewTable("Node", "Pid", "State", "URL", "Keys", "Disk", "Lag");
        foreach (var report in reports) AddReport(table, report);
        terminal.Draw().Write(table);
        if (reports.Max(report => report.Status?.ApplicationKeys) is > 0 and var more)
            terminal.Out.WriteLine($"keys of applications, in addition: {Number(more)} (kv keys --application NAME)");
        foreach (var report in reports)
            if (report.Status?.Problem is { } problem)
                terminal.Out.WriteLine(NodeMessage.WithName(report.Node, problem));
            else if (State(report) is "no answer" or "converting" && report.NoAnswer is { } why)
                terminal.Out.WriteLine(NodeMessage.WithName(report.Node, why));
        foreach (var report in reports)
            if (report.Status?.FileProblem is { } problem)
                terminal.Out.WriteLine($"{report.Node} ignores its cluster file: {problem}");
        foreach (var slow in SlowNodes.In(reports.Select(report => report.Status)))
            terminal.Out.WriteLine(SlowNodes.Describe(slow));
        if (StatusVoters.Newest(reports.Select(report => report.Status)) is not { } any) return;
        if (any.ChangeText() is { } change) terminal.Out.WriteLine(change);
        else if (any.Voters is { } voters && !voters.SequenceEqual(any.Nodes.Select(node => node.Node)))
            terminal.Out.WriteLine($"voters: {StatusVoters.Text(voters)}");
        foreach (var line in Backups(reports, terminal.Time.GetUtcNow())) terminal.Out.WriteLine(line);
        var id = any.ClusterId ?? "not formed yet";
        var level = any.FeatureLevel is { } known ? $", feature level {known}" : "";
        terminal.Out.WriteLine($"cluster {id}, configuration {any.ConfigurationEpoch}{level}");
    }

    /// <summary>
    /// Formats the table of the busiest keys, summed over all nodes. Returns no lines if no key is busy.
    /// </summary>
    public static IEnumerable<string> BusyKeys(IEnumerable<NodeReport?> reports)
    {
        const int Shown = 10;
        var lines = (from busy in reports.SelectMany(report => report?.Status?.BusyKeys ?? [])
                     group busy by (busy.Key, busy.Application) into key
                     let reads = key.Sum(node => node.ReadsPerSecond)
                     let writes = key.Sum(node => node.WritesPerSecond)
                     let owner = key.Key.Application is { } name ? $" (application {name})" : ""
                     orderby reads + writes descending
                     select $"{reads,8:N0} {writes,9:N0}  {Print.Name(key.Key.Key)}{owner}").Take(Shown).ToArray();
        return lines.Length == 0 ? [] : [" Reads/s  Writes/s  Busiest keys (sampled)", .. lines];
    }

    private static IEnumerable<string> Backups(IReadOnlyList<NodeReport> reports, DateTimeOffset now)
    {
        if (reports.All(report => report.Status?.Backup is null)) yield break;
        yield return reports.Max(report => report.Status?.Backup?.Last) is { } last
            ? $"last backup: {last:u}, {LiveTable.Duration(Math.Max(0, (now - last).TotalSeconds))} ago"
            : "last backup: none";
        foreach (var report in reports)
            if (report.Status?.Backup?.Schedule?.Problem is { } problem)
                yield return $"the automatic backup of {report.Node} failed: {problem}";
    }

    /// <summary>
    /// Returns a node's state, judged by its process and its status: "ready", "not ready", "removed", "not added",
    /// "converting", "down" or "no answer".
    /// </summary>
    public static string State(NodeReport report) => report switch
    {
        { Status.Ready: true } => "ready",
        { Status.Removed: true } => "removed",
        { Status: { } status } => status.IsOutside() ? "not added" : "not ready",
        { Pid: null, Silence: null or { Kind: SilenceKind.Down } } => "down",
        { Silence.Conversion: not null } => "converting",
        _ => "no answer",
    };

    /// <summary>
    /// Returns a node's state for the live table, which has no notes below it, and so shows "slow" as a state.
    /// </summary>
    public static string LiveState(NodeReport report) =>
        report.Status is { Ready: true } status && SlowNodes.In([status]).Any(slow => slow.Node == status.Node)
            ? "slow"
            : State(report);

    /// <summary>Phrases a node's state to follow its name, as in "is ready" or "does not answer".</summary>
    public static string Sentence(string state) => state == "no answer" ? "does not answer" : $"is {state}";

    private static void AddReport(Table table, NodeReport report)
    {
        var self = report.Status?.Nodes.FirstOrDefault(n => n.Node == report.Node);
        Row(
            table, report.Node, report.Pid?.ToString(CultureInfo.InvariantCulture) ?? "-", State(report),
            report.Url, Number(self?.Keys), Print.Size(self?.DiskBytes), Lag(report));
    }

    /// <summary>
    /// Formats the node's largest lag: the number of a peer's changes that it has not examined yet. A peer with which
    /// it has caught up counts as 0, because newer changes are already on their way.
    /// </summary>
    public static string Lag(NodeReport report) =>
        Number(report.Status?.Nodes.Max(n => n.CaughtUp == true ? 0 : n.Lag));

    /// <summary>Formats a count, abbreviating millions and billions so that tables fit 80 columns.</summary>
    public static string Number(long? value) => value switch
    {
        null => "-",
        < 1_000_000 => value.Value.ToString("N0", CultureInfo.InvariantCulture),
        < 1_000_000_000 => $"{value / 1e6:0.0} M",
        _ => $"{value / 1e9:0.0} G",
    };

    private static Table NewTable(params string[] columns)
    {
        var table = new Table().Border(TableBorder.Minimal);
        foreach (var column in columns)
            table.AddColumn(new TableColumn(column) { NoWrap = column != "Data" });
        return table;
    }

    private static void Row(Table table, params string[] cells) => table.AddRow([.. cells.Select(Cell)]);

    public static Text Cell(string text) => new(text, text switch
    {
        "ready" => new Style(Color.Green),
        "not ready" or "no answer" or "converting" or "starting" or "stopping" or "killing" or "removed"
            or "not added" or "slow" => new Style(Color.Yellow),
        "down" => new Style(Color.Red),
        _ => Style.Plain,
    });

    private static string Shorter(string path)
    {
        var relative = Path.GetRelativePath(Directory.GetCurrentDirectory(), path);
        return relative.Length < path.Length ? relative : path;
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(NodeReport[]))]
internal sealed partial class NodeReportJson : JsonSerializerContext;
