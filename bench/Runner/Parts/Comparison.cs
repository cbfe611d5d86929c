using OrleansKv.Load;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Runs loads in turns, while the other systems are frozen, and prints their figures and ratios.</summary>
internal static class Comparison
{
    public const int Clients = 64;

    private static readonly string[] Columns =
    [
        Figure.Rate, Figure.P50, Figure.P99, Figure.Cpu, Figure.BusiestCpu, Figure.ClientCpu, Figure.ClientBytes,
        Figure.Memory, Figure.PrivateMemory,
    ];

    /// <param name="fill">Has the keys that each system gets first.</param>
    /// <param name="pairs">The indexes of the loads whose ratio is printed.</param>
    public static async Task RunAsync(Options options, Workload fill, Turn[] loads, (int One, int Other)[] pairs)
    {
        foreach (var cluster in loads.Select(load => load.Cluster).Distinct())
        {
            await cluster.StartAsync();
            await new Generator(new(cluster.Nodes, cluster.Protocol), fill).FillAsync(Clients);
            // Only this store compiles while it runs.
            var warm = TimeSpan.FromSeconds(cluster is StoreCluster ? options.WarmSeconds / 4.0 : 1);
            foreach (var load in loads.Where(load => load.Cluster == cluster)) await load.RunAsync(warm);
            cluster.Freeze();
        }
        for (var round = 0; round < options.Rounds; round++)
            foreach (var load in round % 2 == 0 ? loads : loads.Reverse())
                await TurnAsync(load, options);
        Console.WriteLine($"\n{Table.Of(["load", .. Columns, Figure.Errors], [.. loads.Select(RowOf)])}");
        foreach (var (one, other) in pairs)
        {
            var rate = DescribeRatio(loads[one], loads[other], Figure.Rate);
            var busiest = DescribeRatio(loads[one], loads[other], Figure.BusiestCpu);
            Console.WriteLine($"  {loads[one].Name} beside {loads[other].Name}: {rate}; {Figure.BusiestCpu} {busiest}");
        }
    }

    public static string Describe(List<double> ratios) =>
        $"{Median(ratios):0.00} x ({ratios.Min():0.00} to {ratios.Max():0.00})";

    private static string DescribeRatio(Turn one, Turn other, string figure) =>
        Describe([.. one.All(figure).Zip(other.All(figure), (a, b) => a / b)]);

    private static double Median(List<double> all) => all.Order().ElementAt(all.Count / 2);

    private static string[] RowOf(Turn load) =>
    [
        load.Name, .. Columns.Select(figure => Texts.Number(Median(load.All(figure)))),
        $"{load.All(Figure.Errors).Sum()}",
    ];

    private static async Task TurnAsync(Turn load, Options options)
    {
        load.Cluster.Thaw();
        await load.WaitForRecoveryAsync(options);
        var meter = new Meter(load.Cluster);
        var result = await load.RunAsync(TimeSpan.FromSeconds(options.Seconds));
        var figures = Figure.Of(result);
        figures[Figure.Rate] *= load.Commands;
        meter.AddCosts(figures, result.Latencies.Count * load.Commands);
        load.Cluster.Freeze();
        load.Rounds.Add(figures);
    }
}

/// <param name="Commands">In one operation of the generator.</param>
internal sealed record Turn(
    string Name, Cluster Cluster, LoadTarget Target, Workload Workload, int Commands = 1,
    int Connections = Comparison.Clients)
{
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(30);

    /// <summary>One for all rounds, so that a new key is never used twice.</summary>
    private Generator Generator => field ??= new(Target, Workload);

    public List<Dictionary<string, double>> Rounds { get; } = [];

    public List<double> All(string figure) => Rounds.ConvertAll(round => round.GetValueOrDefault(figure));

    /// <summary>Until the system, which was frozen, serves again.</summary>
    public async Task WaitForRecoveryAsync(Options options)
    {
        var clients = Math.Min(Connections, Comparison.Clients);
        if (!await Generator.WaitForRecoveryAsync(clients, Recovery, LongestRecovery))
            throw new BenchException($"{Name} still fails after a pause; see the logs in {options.Home}");
    }

    public Task<LoadResult> RunAsync(TimeSpan time) => Generator.ClosedAsync(Connections, time);
}
