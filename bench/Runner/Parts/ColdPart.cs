using System.Diagnostics;
using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// How soon a new cluster, and a node that restarts, reach their rate of puts under load: with profile-guided
/// optimization, as a service runs, and without, as <c>kv up</c> starts nodes on a machine with few processors.
/// </summary>
internal static class ColdPart
{
    private const int Clients = 64;
    private const int Restarted = 1;

    /// <summary>The last seconds of a load, whose median is the warm rate.</summary>
    private const int WarmSeconds = 8;

    /// <summary>What counts as the whole rate: single seconds of a warm cluster differ by that much.</summary>
    private const double Whole = 0.9;

    private static readonly TimeSpan AfterRestart = TimeSpan.FromSeconds(15);

    public static async Task RunAsync(Options options)
    {
        var runs = new List<Run>();
        for (var round = 0; round < options.Rounds; round++)
            foreach (var isProfiled in (bool[])[round % 2 == 0, round % 2 != 0])
                runs.Add(await RunAsync(options, isProfiled));
        foreach (var same in runs.GroupBy(run => run.IsProfiled))
            Console.WriteLine(
                $"{NameOf(same.Key)}: {Median(same, run => run.Warm):N0} puts/s warm;"
                + $" half after {Median(same, run => run.Half)} s, all after {Median(same, run => run.All)} s;"
                + $" a restarted node has half after {Median(same, run => run.RestartHalf)} s");
    }

    private static async Task<Run> RunAsync(Options options, bool isProfiled)
    {
        using var cluster = new StoreCluster(options) { IsProfiled = isProfiled };
        await cluster.StartAsync();
        var time = TimeSpan.FromSeconds(Math.Min(options.WarmSeconds, isProfiled ? 40 : 24));
        var rates = await RatesAsync(cluster, [0, 1, 2], options, time);
        var warm = Median(rates.TakeLast(WarmSeconds), rate => rate);
        using var end = new CancellationTokenSource();
        var others = KeepBusyAsync(cluster, options, end.Token);
        cluster.StopNode(Restarted);
        await cluster.RestartAsync(Restarted);
        var own = await RatesAsync(cluster, [Restarted], options, options.IsQuick ? time : AfterRestart);
        await end.CancelAsync();
        await others;
        Console.WriteLine($"  {NameOf(isProfiled)}, each second: {string.Join(' ', rates)}");
        Console.WriteLine($"    the restarted node: {string.Join(' ', own)}");
        return new(
            isProfiled, warm, SecondsUntil(rates, warm / 2), SecondsUntil(rates, warm * Whole),
            SecondsUntil(own, warm / 2 / cluster.Nodes.Count));
    }

    private static async Task KeepBusyAsync(Cluster cluster, Options options, CancellationToken end)
    {
        while (!end.IsCancellationRequested) await RatesAsync(cluster, [0, 2], options, TimeSpan.FromSeconds(1));
    }

    /// <returns>The puts of each second, by the share of the clients that these nodes have.</returns>
    private static async Task<double[]> RatesAsync(Cluster cluster, int[] nodes, Options options, TimeSpan time)
    {
        var target = new LoadTarget([.. nodes.Select(node => cluster.Nodes[node])], cluster.Protocol)
        {
            KeepsSamples = true,
        };
        var result = await new Generator(target, Workload.Puts(options.Keys))
            .ClosedAsync(Clients * nodes.Length / cluster.Nodes.Count, time);
        var seconds = result.Samples.ToLookup(
            sample => (int)Stopwatch.GetElapsedTime(result.Start, sample.Done).TotalSeconds);
        return [.. Enumerable.Range(0, (int)time.TotalSeconds).Select(second => (double)seconds[second].Count())];
    }

    /// <returns>The end of the first second that has this rate; infinity if none has.</returns>
    private static double SecondsUntil(double[] rates, double rate) =>
        Array.FindIndex(rates, reached => reached >= rate) is >= 0 and var at ? at + 1 : double.PositiveInfinity;

    private static string NameOf(bool isProfiled) => isProfiled ? "with PGO" : "without PGO";

    private static double Median<T>(IEnumerable<T> all, Func<T, double> figure) =>
        all.Select(figure).Order().ElementAt(all.Count() / 2);

    private sealed record Run(bool IsProfiled, double Warm, double Half, double All, double RestartHalf);
}
