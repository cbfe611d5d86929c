using System.Diagnostics;
using OrleansKv.Load;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// Kills a silo of a new cluster, and measures the longest put through the Orleans client, including its retries. Each
/// key has a caller of its own, so a key that is stuck does not keep the others from being written.
/// </summary>
internal static class FailoverPart
{
    /// <summary>Enough that some keys depend on the killed silo for their grain, directory entry or gateway.</summary>
    private const int Keys = 48;

    /// <summary>Between two puts of a key. It keeps the load well below the capacity of every system.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan BeforeKill = TimeSpan.FromSeconds(2);

    /// <summary>For so long after the kill, new puts start. A put that has started is always awaited.</summary>
    private static readonly TimeSpan AfterKill = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static async Task RunAsync(Options options)
    {
        if (options.IsWithoutSilos) throw new BenchException("The Orleans client needs nodes with silos");
        var kills = new List<Kill>();
        for (var round = 0; round < options.Rounds; round++)
        {
            if (options.Systems.Contains(Clusters.Store))
            {
                using var store = new StoreCluster(options);
                await using var clients = new ServiceClients(store);
                kills.Add(await MeasureAsync(store, new ClientProtocol(clients.OverOrleans, null), round));
            }
            if (!options.Systems.Contains(Clusters.Textbook)) continue;
            foreach (var isTuned in (bool[])[false, true])
            {
                using var textbook = new TextbookCluster(options, isTuned);
                kills.Add(await MeasureAsync(textbook, textbook.Protocol, round));
            }
        }
        string[] heads = ["longest put, s", "median of the kills", "best", "worst", "before the kill"];
        Console.WriteLine($"\n{Table.Of(heads, [.. kills.GroupBy(kill => kill.Cluster.Name).Select(RowOf)])}");
        Console.WriteLine(ServiceReport.Promises(kills.Select(kill => kill.Cluster)));
    }

    private static string[] RowOf(IGrouping<string, Kill> kills) =>
    [
        kills.Key,
        Texts.Number(Quartiles.Of(kills.Select(kill => kill.Longest))?.Median),
        Texts.Number(kills.Min(kill => kill.Longest)),
        Texts.Number(kills.Max(kill => kill.Longest)),
        Texts.Number(Quartiles.Of(kills.Select(kill => kill.LongestBefore))?.Median),
    ];

    private static async Task<Kill> MeasureAsync(Cluster cluster, Protocol protocol, int round)
    {
        await cluster.StartAsync();
        await new Generator(new(cluster.Nodes, protocol), Workload.Puts(Keys)).ClosedAsync(Keys, WarmUp);
        var before = await LongestPutAsync(cluster, protocol, BeforeKill);
        var around = LongestPutAsync(cluster, protocol, BeforeKill + AfterKill);
        await Task.Delay(BeforeKill);
        cluster.KillNode(await cluster.VictimAsync(round));
        var kill = new Kill(cluster, await around, before);
        Console.WriteLine($"kill {round + 1}, {cluster.Name}: {Texts.Number(kill.Longest)} s");
        return kill;
    }

    /// <returns>Seconds.</returns>
    private static async Task<double> LongestPutAsync(Cluster cluster, Protocol protocol, TimeSpan time)
    {
        using var patience = new CancellationTokenSource(Patience);
        try
        {
            return (await Task.WhenAll(Enumerable.Range(0, Keys).Select(WriteAsync))).Max();
        }
        catch (OperationCanceledException)
        {
            throw new BenchException($"{cluster.Name}: a put took over {Patience}; see the logs in {cluster.Home}");
        }

        async Task<double> WriteAsync(int key)
        {
            using var caller = await protocol.ConnectAsync(cluster.Nodes[0], patience.Token);
            var value = new byte[Workload.DefaultValueBytes];
            var start = Stopwatch.GetTimestamp();
            var longest = 0.0;
            // Staggered starts ensure that some puts are in flight at the kill.
            await Task.Delay(Pause * key / Keys);
            while (Stopwatch.GetElapsedTime(start) < time)
            {
                var begin = Stopwatch.GetTimestamp();
                while (await caller.PutAsync(key, value, patience.Token) != Ending.Success)
                    patience.Token.ThrowIfCancellationRequested();
                longest = Math.Max(longest, Stopwatch.GetElapsedTime(begin).TotalSeconds);
                await Task.Delay(Pause);
            }
            return longest;
        }
    }

    /// <param name="Longest">The seconds of the longest put around the kill.</param>
    /// <param name="LongestBefore">The seconds of the longest put while all silos were alive.</param>
    private sealed record Kill(Cluster Cluster, double Longest, double LongestBefore);
}
