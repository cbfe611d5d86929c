using OrleansKv.Load;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// Each system gets each load in turns of a few seconds, A B C and then B C A: what else happens on the machine meets
/// all of them. The processes of the others are frozen meanwhile: without any load, some take a good part of a core.
/// </summary>
internal static class Turns
{
    private const int Clients = 64;
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(5);

    /// <summary>
    /// For connections, elections and suspicions after a system was thawed, under load. It is repeated until nothing
    /// fails, and not measured.
    /// </summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(30);

    public static async Task RunAsync(Options options, ResultBook book)
    {
        var scenarios = Scenario.Of(options);
        if (scenarios.Count == 0) return;
        var clusters = new List<Cluster>();
        try
        {
            foreach (var name in options.Systems)
            {
                var cluster = Clusters.Make(name, options);
                clusters.Add(cluster);
                await PrepareAsync(cluster, options);
                book.Add(new("idle", name, 1, await IdleAsync(cluster)));
                cluster.Freeze();
            }
            for (var round = 1; round <= options.Rounds; round++)
            {
                Console.WriteLine($"round {round} of {options.Rounds}");
                var first = round % clusters.Count;
                foreach (var scenario in scenarios)
                    foreach (var cluster in clusters.Skip(first).Concat(clusters.Take(first)))
                    {
                        var figures = await TurnAsync(cluster, scenario, round, options);
                        book.Add(new(scenario.Id, cluster.Name, round, figures));
                    }
            }
        }
        finally
        {
            clusters.ForEach(cluster => cluster.Dispose());
        }
    }

    /// <summary>Starts it, stores the keys, and warms it up.</summary>
    public static async Task PrepareAsync(Cluster cluster, Options options)
    {
        await cluster.StartAsync();
        var processes = string.Join(' ', cluster.Servers.Select(s => s.Id));
        Console.WriteLine($"  {cluster.Name,-10} processes {processes}");
        var target = new LoadTarget(cluster.Nodes, cluster.Protocol);
        await new Generator(target, Workload.Puts(options.Keys)).FillAsync(Clients);
        await new WarmUp(new Generator(target, Workload.Mix(options.Keys))).RunAsync(Clients, options.WarmSeconds);
    }

    private static async Task<Dictionary<string, double>> TurnAsync(
        Cluster cluster, Scenario scenario, int round, Options options)
    {
        cluster.Thaw();
        var target = new LoadTarget(cluster.Nodes, cluster.Protocol);
        var load = new Generator(target, Workload.Mix(options.Keys));
        if (!await load.WaitForRecoveryAsync(Clients, Recovery, LongestRecovery))
            throw new BenchException(
                $"{cluster.Name} still refuses requests {LongestRecovery.TotalSeconds:0} s after it was frozen; see "
                + $"its logs in {options.Home}");
        var figures = await scenario.Run(cluster, round);
        cluster.Freeze();
        return figures;
    }

    private static async Task<Dictionary<string, double>> IdleAsync(Cluster cluster)
    {
        await Task.Delay(IdleTime); // what follows a load is no idleness yet
        var before = Cpu();
        await Task.Delay(IdleTime);
        return new() { [Figure.IdleCpu] = (Cpu() - before) / IdleTime.TotalSeconds * 100 };

        double Cpu() => cluster.Servers.Sum(server => server.CpuSeconds);
    }
}
