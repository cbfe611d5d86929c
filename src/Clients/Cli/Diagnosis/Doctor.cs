using System.Text.Json;
using System.Text.Json.Serialization;
using OrleansKv.Cli.Clusters;
using OrleansKv.Cli.Http;
using OrleansKv.Cli.Local;

namespace OrleansKv.Cli.Diagnosis;

/// <summary>'doctor': says what is wrong with a cluster, and what to do.</summary>
internal sealed class Doctor(Terminal terminal, Connection connection, bool json) : IDisposable
{
    private const int Red = 31;
    private const int Yellow = 33;

    /// <summary>The timeout for a node's status, long enough that a busy node is not reported as hung.</summary>
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long to wait for problems that are normal after a start to clear, while a node catches up and its silo
    /// joins.
    /// </summary>
    private static readonly TimeSpan StartupGrace = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly NodeClient _nodes = new(terminal.Time, connection.Client.Access, MaxWait);

    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        var began = terminal.Time.GetTimestamp();
        var (examination, findings) = await ExamineAsync(cancellation);
        while (findings.Any(finding => finding.IsTransient) && !findings.Any(finding => finding.IsUrgent)
            && terminal.Time.GetElapsedTime(began) < StartupGrace)
        {
            await Task.Delay(PollInterval, terminal.Time, cancellation);
            (examination, findings) = await ExamineAsync(cancellation);
        }
        if (examination.Serving is [_, ..] serving)
        {
            var applications = new ApplicationChecks(connection.Client, new(serving, Failover: true), terminal.Time);
            findings = [.. findings, .. await applications.FindAsync(cancellation)];
            var clocks = new ClockChecks(connection.Client, new(serving, Failover: true), terminal);
            findings = [.. findings, .. await clocks.FindAsync(cancellation)];
        }
        if (json) terminal.Out.WriteLine(JsonSerializer.Serialize([.. findings], FindingJson.Default.FindingArray));
        else Show(findings, examination);
        return findings.Count == 0 ? ExitCode.Ok : ExitCode.Unhealthy;
    }

    public void Dispose() => _nodes.Dispose();

    private async Task<(Examination Examination, IReadOnlyList<Finding> Findings)> ExamineAsync(
        CancellationToken cancellation)
    {
        var nodes = await AskAllAsync(cancellation);
        var examination = new Examination(nodes, LogsOf(nodes), terminal.Time.GetUtcNow());
        return (examination, examination.Findings);
    }

    private void Show(IReadOnlyList<Finding> findings, Examination examination)
    {
        foreach (var finding in findings)
        {
            terminal.Out.WriteLine(finding.IsUrgent
                ? $"{terminal.Paint("error:", Red)} {Print.Visible(finding.Problem)}"
                : $"{terminal.Paint("warning:", Yellow)} {Print.Visible(finding.Problem)}");
            if (finding.Advice is { } advice) terminal.Out.WriteLine($"  {Print.Visible(advice)}");
        }
        if (examination.HasNoBackups)
            terminal.Error.WriteLine("note: No backup is recorded. Run 'kv backup', or set 'backup.folder'.");
        if (findings.Count == 0)
        {
            terminal.Out.WriteLine($"{examination.Summary} No problems were found.");
            return;
        }
        terminal.Out.WriteLine();
        terminal.Out.WriteLine(examination.Summary);
        if (examination.Machines is { } machines) terminal.Out.WriteLine(machines);
    }

    /// <summary>Gets the status of the chosen servers, and then of the other nodes that they list.</summary>
    private async Task<IReadOnlyList<NodeReport>> AskAllAsync(CancellationToken cancellation)
    {
        var reports = await AskAsync(connection.Servers.Servers, cancellation);
        var scheme = new Uri(connection.Servers.Servers[0].Address).Scheme;
        var others = reports.SelectMany(report => report.Status?.Nodes ?? [])
            .Where(node => node.Http is not null).DistinctBy(node => node.Node)
            .Select(node => new Server(node.Node, $"{scheme}://{node.Http}"))
            .Where(server => reports.All(report => report.Node != server.Name && report.Url != server.Address));
        var all = reports.Concat(await AskAsync([.. others], cancellation));
        return [.. all.OrderBy(report => report.Node, StringComparer.Ordinal)];
    }

    private async Task<NodeReport[]> AskAsync(IReadOnlyList<Server> servers, CancellationToken cancellation)
    {
        var answers = await Task.WhenAll(servers.Select(server => _nodes.AnswerAsync(server, cancellation)));
        return [.. servers.Zip(answers, (server, answer) => new NodeReport(
            answer.Status?.Node ?? server.Name, server.Address, null, null, answer.Status, answer.Silence))];
    }

    /// <summary>Returns the last log line of each local node that does not answer.</summary>
    private Dictionary<string, string> LogsOf(IReadOnlyList<NodeReport> nodes)
    {
        var here = connection.Home.Existing()?.Servers() ?? [];
        var ends = new Dictionary<string, string>();
        foreach (var node in nodes.Where(node => node.Status is null))
            if (here.FirstOrDefault(server => server.Address == node.Url) is { } local
                && NodeLog.End(connection.Home.LogPath(local.Name)) is { } end)
                ends[node.Node] = end;
        return ends;
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, WriteIndented = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(Finding[]))]
internal sealed partial class FindingJson : JsonSerializerContext;
