namespace OrleansKv.Runner.Report;

/// <summary>Draws the latency during the kill of a node.</summary>
internal static class Plots
{
    private static readonly Dictionary<string, int> Colours = new() { ["store"] = 1, ["etcd"] = 2 };

    /// <returns>The files that were written.</returns>
    public static IReadOnlyList<string> Write(Options options, ResultBook book)
    {
        if (book.Kills.Count == 0) return [];
        var folder = Path.Combine(options.Home, "results");
        Directory.CreateDirectory(folder);
        var path = Path.Combine(folder, "node-kill.svg");
        File.WriteAllText(path, NodeKill(book));
        return [path];
    }

    private static string NodeKill(ResultBook book)
    {
        var (from, to) = (-2.0, 6.0);
        (double, string)[] ticks = [.. Enumerable.Range(-2, 9).Select(s => (At(s), $"{s}"))];
        return Chart.Svg(
        [
            .. book.Kills.Select(kill => new Panel(
                kill.Key == "etcd" ? "etcd: the leader is killed" : "store: a node is killed",
                "s after the kill",
                ticks,
                [
                    new("longest latency in 50 ms, ms",
                        Colours[kill.Key],
                        [.. kill.Value.Select(p => (At(p.Seconds), p.Milliseconds))]),
                ],
                IsLogarithmic: true,
                Mark: At(0))),
        ]);

        double At(double seconds) => (seconds - from) / (to - from);
    }
}
