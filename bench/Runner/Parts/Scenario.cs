using OrleansKv.Load;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>One load that each system gets in its turn.</summary>
/// <param name="Run">Gets the number of the round, too.</param>
internal sealed record Scenario(string Id, Func<Cluster, int, Task<Dictionary<string, double>>> Run)
{
    private const int ManyClients = 64;

    /// <summary>More keys than a turn can insert: each round has its own.</summary>
    private const long InsertsPerRound = 10_000_000;

    /// <summary>What the chosen parts ask for, in the order in which a round goes through it.</summary>
    public static IReadOnlyList<Scenario> Of(Options options)
    {
        var all = new List<Scenario>();
        if (options.Has("put")) all.AddRange(Sweep(Workload.Puts(options.Keys), options.PutRate, options));
        if (options.Has("get")) all.AddRange(Sweep(Workload.Gets(options.Keys), options.GetRate, options));
        if (options.Has("put")) all.Add(new("put-syncs", (c, _) => CountSyncsAsync(c, Workload.Puts(options.Keys))));
        if (options.Has("one-key")) all.Add(Closed(Workload.PutsOfOneKey, ManyClients, options));
        if (options.Has("one-key")) all.Add(Closed(Workload.MostlyGetsOfOneKey, ManyClients, options));
        if (options.Has("ycsb"))
            all.AddRange(Workload.Ycsb(options.Keys).Select(w => Closed(w, ManyClients, options)));
        if (options.Has("inserts"))
            all.Add(new("insert-64", (cluster, round) => ClosedAsync(
                cluster, Workload.NewKeys(round * InsertsPerRound), ManyClients, options)));
        return all;
    }

    private static IEnumerable<Scenario> Sweep(Workload workload, double rate, Options options)
    {
        foreach (var clients in options.Clients ?? [1, ManyClients]) yield return Closed(workload, clients, options);
        yield return new($"{workload.Name}-rate", (cluster, _) => MeasureAsync(cluster, target =>
            new Generator(target, workload).OpenAsync(ManyClients, rate, TimeSpan.FromSeconds(options.Seconds))));
    }

    private static Scenario Closed(Workload workload, int clients, Options options) =>
        new($"{workload.Name}-{clients}", (cluster, _) => ClosedAsync(cluster, workload, clients, options));

    private static Task<Dictionary<string, double>> ClosedAsync(
        Cluster cluster, Workload workload, int clients, Options options) => MeasureAsync(cluster, target =>
            new Generator(target, workload).ClosedAsync(clients, TimeSpan.FromSeconds(options.Seconds)),
            // A single client uses the nodes in turn: it is neither always next to a leader nor always away from it.
            rotates: clients == 1);

    private static async Task<Dictionary<string, double>> MeasureAsync(
        Cluster cluster, Func<LoadTarget, Task<LoadResult>> run, bool rotates = false)
    {
        var meter = new Meter(cluster);
        var result = await run(new(cluster.Nodes, cluster.Protocol) { Rotates = rotates });
        var figures = Figure.Of(result);
        meter.AddCosts(figures, result.Latencies.Count);
        return figures;
    }

    private static async Task<Dictionary<string, double>> CountSyncsAsync(Cluster cluster, Workload workload)
    {
        using var counter = await SyncCounter.StartAsync(cluster);
        if (counter is null) return [];
        var generator = new Generator(new(cluster.Nodes, cluster.Protocol), workload);
        var result = await generator.ClosedAsync(ManyClients, TimeSpan.FromSeconds(1));
        return new() { [Figure.Syncs] = await counter.StopAsync() / result.Latencies.Count };
    }
}
