using System.Text;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Report;

/// <summary>The run as a page of Markdown.</summary>
internal static class Report
{
    private static readonly (string Title, string Figure)[] Rest =
    [
        ("CPU of the servers, us for an operation", Figure.Cpu),
        ("CPU of the load generator, us for an operation", Figure.ClientCpu),
        ("CPU of the servers without any load, % of a core", Figure.IdleCpu),
        ("Thread switches of the servers for an operation", Figure.Switches),
        ("Bytes to disk for an operation", Figure.Written),
        ("Resident MB, largest node", Figure.Memory),
        ("Resident MB without mapped files, largest node", Figure.PrivateMemory),
        ("fsync calls for an operation", Figure.Syncs),
        ("s without success around a kill, all keys", Figure.Gap),
        ("s without an update around a kill, worst key of the dead node", Figure.KeyGap),
        ("s without an update of a key before the kill", Figure.QuietGap),
        ("s until a node is ready", Figure.Start),
        ("s until a node is ready after SIGKILL", Figure.CrashStart),
    ];

    public static string Of(Options options, ResultBook book)
    {
        var text = new StringBuilder("# Benchmark\n\n");
        foreach (var (name, value) in book.Machine) text.Append($"- {name}: {value}\n");
        text.Append($"\n{Promises(options)}\n");
        text.Append(Section("Operations a second", book, options, Figure.Rate));
        text.Append(Comparison(book, options));
        text.Append("## Latencies in ms: p50 / p99 / p99.9\n\n").Append(Latencies(book, options));
        foreach (var (title, figure) in Rest) text.Append(Section(title, book, options, figure));
        var errors = book.All.Sum(m => m.Figures.GetValueOrDefault(Figure.Errors));
        text.Append(errors == 0 ? "No errors.\n" : Section("Errors", book, options, Figure.Errors));
        return text.ToString();
    }

    private static string Promises(Options options)
    {
        var rows = new List<string[]>();
        foreach (var name in options.Systems)
        {
            using var cluster = Clusters.Make(name, options);
            rows.Add([name, cluster.Promise]);
        }
        return Table.Of(["system", "when a put is acknowledged"], rows, isText: true);
    }

    /// <summary>Medians of one figure, a row for each scenario that has it.</summary>
    private static string Section(string title, ResultBook book, Options options, string figure) =>
        Section(title, options.Systems, book, (scenario, system) => book.Median(scenario, system, figure));

    private static string Comparison(ResultBook book, Options options) =>
        options.Systems.Contains(Clusters.Store)
            ? Section("The store's rate, as a multiple of", [.. options.Systems.Where(s => s != Clusters.Store)], book,
                (scenario, system) => book.Ratio(scenario, Clusters.Store, system, Figure.Rate))
            : "";

    private static string Section(
        string title, IReadOnlyList<string> systems, ResultBook book, Func<string, string, double?> figure)
    {
        var rows =
            from scenario in book.Scenarios
            let figures = systems.Select(system => figure(scenario, system)).ToList()
            where figures.Any(f => f is not null)
            select (string[])[scenario, .. figures.Select(Texts.Number)];
        var all = rows.ToList();
        return all.Count == 0 ? "" : $"## {title}\n\n{Table.Of(["scenario", .. systems], all)}\n";
    }

    private static string Latencies(ResultBook book, Options options)
    {
        var rows =
            from scenario in book.Scenarios
            where options.Systems.Any(s => book.Median(scenario, s, Figure.P50) is not null)
            select (string[])[scenario, .. options.Systems.Select(system => Three(book, scenario, system))];
        return Table.Of(["scenario", .. options.Systems], [.. rows]) + "\n";
    }

    private static string Three(ResultBook book, string scenario, string system)
    {
        string[] figures = [Figure.P50, Figure.P99, Figure.P999];
        return string.Join(" / ", figures.Select(f => Texts.Number(book.Median(scenario, system, f))));
    }
}
