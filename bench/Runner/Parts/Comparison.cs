using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Runs loads in turns, while the other systems are frozen, and prints their rates and ratios.</summary>
internal static class Comparison
{
    public const int Clients = 64;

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
        foreach (var load in loads)
            Console.WriteLine($"  {load.Name,-44} {Median(load.Rates),8:N0}/s, {load.Errors} errors");
        foreach (var (one, other) in pairs)
        {
            var ratios = loads[one].Rates.Zip(loads[other].Rates, (a, b) => a / b).ToList();
            Console.WriteLine($"  {loads[one].Name} beside {loads[other].Name}: {Describe(ratios)}");
        }
    }

    public static string Describe(List<double> ratios) =>
        $"{Median(ratios):0.00} x ({ratios.Min():0.00} to {ratios.Max():0.00})";

    private static double Median(List<double> all) => all.Order().ElementAt(all.Count / 2);

    private static async Task TurnAsync(Turn load, Options options)
    {
        load.Cluster.Thaw();
        await load.SettleAsync(options);
        var result = await load.RunAsync(TimeSpan.FromSeconds(options.Seconds));
        load.Cluster.Freeze();
        load.Rates.Add(result.Rate * load.Commands);
        load.Errors += result.Errors;
    }
}

/// <param name="Commands">In one operation of the generator.</param>
internal sealed record Turn(
    string Name, Cluster Cluster, LoadTarget Target, Workload Workload, int Commands = 1,
    int Connections = Comparison.Clients)
{
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(0.5);
    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(30);

    public List<double> Rates { get; } = [];

    public long Errors { get; set; }

    /// <summary>Until the system, which was frozen, serves again.</summary>
    public async Task SettleAsync(Options options)
    {
        var clients = Math.Min(Connections, Comparison.Clients);
        if (!await new Generator(Target, Workload).SettleAsync(clients, Recovery, LongestRecovery))
            throw new BenchException($"{Name} still fails after a pause; see the logs in {options.Home}");
    }

    public Task<LoadResult> RunAsync(TimeSpan time) =>
        new Generator(Target, Workload).ClosedAsync(Connections, time);
}
