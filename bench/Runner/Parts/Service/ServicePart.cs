using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// Measures the throughput of a .NET service whose callers share one client with default options: the Orleans client,
/// the HTTP client, or one gRPC channel to each member of etcd. Baselines are called through this version's clients.
/// </summary>
/// <remarks>
/// The speed of a shared machine drifts by more than the differences of interest. Therefore all clusters keep running,
/// take short turns in shuffled order, and are compared only within a round. No cluster is frozen between its turns,
/// because it would spend a part of the next turn recovering from the pause.
/// </remarks>
internal static class ServicePart
{
    private static readonly TimeSpan WarmUpTurn = TimeSpan.FromSeconds(1);

    public static async Task RunAsync(Options options)
    {
        if (options.IsWithoutSilos) throw new BenchException("The Orleans client needs nodes with silos");
        await using var contenders = new Contenders(options);
        await contenders.StartAsync();
        var all = Plan(options, contenders.All);
        await WarmUpAsync(options, all);
        for (var round = 1; round <= options.Rounds; round++)
        {
            Console.WriteLine($"round {round} of {options.Rounds}");
            // The turns of one load are consecutive, so that the two sides of a ratio are close in time.
            foreach (var load in all.GroupBy(series => series.Load).Shuffle())
                foreach (var series in load.Shuffle())
                    await series.MeasureTurnAsync(TimeSpan.FromSeconds(options.Seconds));
        }
        Console.WriteLine(ServiceReport.Of(all));
    }

    private static List<Series> Plan(Options options, IReadOnlyList<Contender> contenders)
    {
        var all = new List<Series>();
        foreach (var load in ServiceLoad.Of(options))
            foreach (var contender in contenders)
            {
                var target = new LoadTarget(contender.Cluster.Nodes, contender.Protocol(load.TransactionKeys(options)));
                var earlier = all.Count(series => series.Contender.Cluster == contender.Cluster);
                all.Add(new(load, contender, new(target, load.Workload(options, earlier))));
            }
        return all;
    }

    /// <summary>
    /// Cycles through the loads until each cluster has had <see cref="Options.WarmSeconds"/> of them. The JIT compiler
    /// optimizes for the calls that it has seen, so all clusters get the same mix in the same order.
    /// </summary>
    private static async Task WarmUpAsync(Options options, List<Series> all)
    {
        Console.WriteLine($"warming up each cluster for {options.WarmSeconds} s");
        var clusters = all.GroupBy(series => series.Contender.Cluster, (_, own) => own.ToList()).ToList();
        for (var turn = 0; turn < Math.Max(options.WarmSeconds, all.Count); turn++)
            foreach (var own in clusters)
            {
                // etcd has no JIT compiler, so one turn of each load is enough.
                var seconds = own[0].Contender.Cluster is EtcdCluster ? 0 : options.WarmSeconds;
                if (turn < Math.Max(seconds, own.Count)) await own[turn % own.Count].RunAsync(WarmUpTurn);
            }
    }
}
