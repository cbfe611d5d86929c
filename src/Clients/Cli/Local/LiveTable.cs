using System.Globalization;
using Spectre.Console;

namespace OrleansKv.Cli.Local;

/// <summary>One row of the live table.</summary>
/// <param name="Doing">The action in progress on the node; null if none.</param>
internal sealed record LiveRow(string Node, NodeSample? Sample, string? Doing, bool Selected);

/// <summary>Draws the live table; it fits 80 columns.</summary>
internal static class LiveTable
{
    private static readonly string[] Headers =
        ["Node", "State", "Pid", "Up", "Owns", "Keys", "Grains", "Lag", "Disk", "Ops/s", "Memory"];

    public static Table Of(IReadOnlyList<LiveRow> rows)
    {
        var table = new Table().Border(TableBorder.Simple);
        for (var i = 0; i < Headers.Length; i++)
        {
            var column = new TableColumn(Headers[i]) { NoWrap = true, Padding = new(0, 0) };
            table.AddColumn(i > 1 ? column.RightAligned() : column);
        }
        foreach (var row in rows) table.AddRow([.. Cells(row).Select(Screens.Cell)]);
        return table;
    }

    private static string[] Cells(LiveRow row)
    {
        var (report, process) = (row.Sample?.Report, row.Sample?.Report.Status?.Process);
        var self = report?.Status?.Nodes.FirstOrDefault(n => n.Node == report.Node);
        return
        [
            (row.Selected ? "> " : "  ") + (report?.Node ?? row.Node),
            row.Doing ?? (report is null ? "..." : Screens.LiveState(report)),
            report?.Pid?.ToString(CultureInfo.InvariantCulture) ?? "-", Duration(process?.UptimeSeconds),
            Percent(process?.OwnedShare), Screens.Number(self?.Keys), Screens.Number(process?.ActiveGrains),
            report is null ? "-" : Screens.Lag(report), Print.Size(self?.DiskBytes),
            row.Sample?.Rate?.ToString("N0", CultureInfo.InvariantCulture) ?? "-",
            Print.Size(process?.MemoryBytes),
        ];
    }

    /// <summary>The uptime in its largest unit: "59 s", "12 min", "3 h" or "5 d".</summary>
    public static string Duration(double? seconds) => seconds switch
    {
        null => "-",
        < 60 => $"{Math.Floor(seconds.Value):0} s",
        < 3600 => $"{Math.Floor(seconds.Value / 60):0} min",
        < 48 * 3600 => $"{Math.Floor(seconds.Value / 3600):0} h",
        _ => $"{Math.Floor(seconds.Value / 86400):0} d",
    };

    private static string Percent(double? share) => share is { } s ? $"{s * 100:0}%" : "-";
}

/// <summary>One sample of a node.</summary>
/// <param name="Rate">Requests a second since the sample before; null if there is none to compare with.</param>
internal sealed record NodeSample(NodeReport Report, double? Rate);

/// <summary>Samples one node periodically, so that a node that hangs does not delay the rows of the others.</summary>
internal sealed class NodeSampler(
    string node, Func<CancellationToken, Task<NodeReport>> ask, TimeProvider time)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private volatile NodeSample? _latest;

    public string Node { get; } = node;

    /// <summary>The most recent sample; null before the first.</summary>
    public NodeSample? Latest => _latest;

    public async Task RunAsync(CancellationToken cancellation)
    {
        var (before, at) = ((ProcessStatus?)null, 0L);
        while (true)
        {
            var report = await ask(cancellation);
            var now = time.GetTimestamp();
            var process = report.Status?.Process;
            _latest = new(report, Rate(before, process, time.GetElapsedTime(at, now)));
            (before, at) = (process, now);
            await Task.Delay(Pause, time, cancellation);
        }
    }

    /// <returns>
    /// Requests per second between two samples; null if one is missing, or a restart has reset the count.
    /// </returns>
    public static double? Rate(ProcessStatus? before, ProcessStatus? now, TimeSpan between) =>
        before is not null && now is not null && before.Pid == now.Pid && now.Requests >= before.Requests
            ? (now.Requests - before.Requests) / between.TotalSeconds
            : null;
}
