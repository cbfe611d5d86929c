using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>The Redis port beside HTTP, etcd's gRPC and Redis with WAIT, in turns.</summary>
internal static class RespPart
{
    private const int Clients = 64;
    private const int Depth = 16;

    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestRecovery = TimeSpan.FromSeconds(30);

    public static async Task RunAsync(Options options)
    {
        using var store = new StoreCluster(options);
        using var etcd = Clusters.Make(Clusters.EtcdGrpc, options);
        using var redis = Clusters.Make(Clusters.RedisWait, options);
        var (puts, gets) = (Workload.Puts(options.Keys), Workload.Gets(options.Keys));
        var single = new LoadTarget(store.RedisPorts, Protocol.Redis);
        var piped = new LoadTarget(store.RedisPorts, Protocol.RedisPipelined(Depth, options.Keys, false));
        var waiting = new LoadTarget(redis.Nodes, Protocol.RedisPipelined(Depth, options.Keys, true));
        Turn[] loads =
        [
            new("SET", store, single, puts), new("PUT over HTTP", store, OwnOf(store), puts),
            new("SET, 16 in a pipeline", store, piped, puts, Depth),
            new("GET, 16 in a pipeline", store, piped, gets, Depth),
            new("etcd, put", etcd, OwnOf(etcd), puts), new("etcd, get", etcd, OwnOf(etcd), gets),
            new("Redis, 16 SET and WAIT 1", redis, waiting, puts, Depth),
        ];
        foreach (var cluster in new[] { store, etcd, redis })
        {
            await cluster.StartAsync();
            await new Generator(OwnOf(cluster), puts).FillAsync(Clients);
            // Only this store compiles while it runs.
            var warm = TimeSpan.FromSeconds(cluster == store ? options.WarmSeconds / 4.0 : 1);
            foreach (var load in loads.Where(load => load.Cluster == cluster)) await load.RunAsync(warm);
            cluster.Freeze();
        }
        for (var round = 0; round < options.Rounds; round++)
            foreach (var load in round % 2 == 0 ? loads : loads.Reverse())
                await TurnAsync(load, options);
        foreach (var load in loads)
            Console.WriteLine($"  {load.Name,-26} {Median(load.Rates),8:N0}/s, {load.Errors} errors");
        foreach (var (one, other) in new[] { (0, 1), (0, 4), (2, 6), (3, 5) })
        {
            var ratios = loads[one].Rates.Zip(loads[other].Rates, (a, b) => a / b).ToList();
            Console.WriteLine(
                $"  {loads[one].Name} beside {loads[other].Name}: {Median(ratios):0.00} x"
                + $" ({ratios.Min():0.00} to {ratios.Max():0.00})");
        }
    }

    private static LoadTarget OwnOf(Cluster cluster) => new(cluster.Nodes, cluster.Protocol);

    private static double Median(List<double> all) => all.Order().ElementAt(all.Count / 2);

    private static async Task TurnAsync(Turn load, Options options)
    {
        load.Cluster.Thaw();
        if (!await new Generator(load.Target, load.Workload).SettleAsync(Clients, Recovery, LongestRecovery))
            throw new BenchException($"{load.Name} still fails after a pause; see the logs in {options.Home}");
        var result = await load.RunAsync(TimeSpan.FromSeconds(options.Seconds));
        load.Cluster.Freeze();
        load.Rates.Add(result.Rate * load.Commands);
        load.Errors += result.Errors;
    }

    /// <param name="Commands">In one operation of the generator.</param>
    private sealed record Turn(string Name, Cluster Cluster, LoadTarget Target, Workload Workload, int Commands = 1)
    {
        public List<double> Rates { get; } = [];

        public long Errors { get; set; }

        public Task<LoadResult> RunAsync(TimeSpan time) => new Generator(Target, Workload).ClosedAsync(Clients, time);
    }
}
