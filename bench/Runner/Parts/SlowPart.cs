using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Measures what a throttled node and slow disks cost the clients of the healthy nodes.</summary>
internal static class SlowPart
{
    private const int ValueBytes = 300;
    private const int CacheMiB = 32;

    /// <summary>A throttled process runs and stands still in turn, as under a processor quota.</summary>
    private static readonly TimeSpan Running = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Stopped = TimeSpan.FromMilliseconds(600);

    public static async Task RunAsync(Options options)
    {
        // A round is long here, because each fault must take hold and then wear off.
        options = options with { Rounds = (options.Rounds + 2) / 3 };
        var turns = new SlowTurns(options);
        var stores = options.Systems.Where(name => name is Clusters.Store or Clusters.Baseline).ToArray();
        var etcd = new[] { Clusters.EtcdGrpc, Clusters.Etcd }.Where(options.Systems.Contains).Take(1);
        string[] systems = [.. stores, .. etcd];
        if (systems.Length == 0)
            throw new BenchException("'slow' needs store, baseline or etcd among the --systems");
        foreach (var name in systems) await ThrottleNodesAsync(name, options, turns);
        foreach (var name in stores) await DelayReadsAsync(name, options, turns);
        Console.WriteLine($"\n{turns.Summary()}");
    }

    private static async Task ThrottleNodesAsync(string name, Options options, SlowTurns turns)
    {
        using var cluster = Clusters.Make(name, options);
        var isEtcd = cluster is EtcdCluster;
        await Turns.PrepareAsync(cluster, isEtcd ? options with { WarmSeconds = options.Seconds } : options);
        string[] roles = isEtcd ? ["follower", "leader"] : ["node"];
        for (var round = 1; round <= options.Rounds; round++)
        {
            foreach (var role in roles)
            {
                var victim = await cluster.VictimAsync(round);
                if (role == "follower") victim = (victim + 1) % cluster.Nodes.Count;
                var server = cluster.Servers.ElementAt(victim);
                var fault = new SlowFault($"a throttled {role}", victim, end => ThrottleAsync(server, end));
                await turns.CompareAsync(cluster, fault, Workload.Puts(options.Keys), withHotKeys: false, round);
            }
        }
    }

    /// <summary>Uses a thread of its own, so that the busy load generator does not stretch the two times.</summary>
    private static Task ThrottleAsync(Server server, CancellationToken end) => Task.Factory.StartNew(
        () =>
        {
            while (!end.WaitHandle.WaitOne(Running))
            {
                server.Freeze();
                end.WaitHandle.WaitOne(Stopped);
                server.Thaw();
            }
        },
        CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static async Task DelayReadsAsync(string name, Options options, SlowTurns turns)
    {
        var data = new SizeData((int)options.ManyKeys, ValueBytes);
        Console.WriteLine($"  {name,-10} loads {data}");
        var reads = await SlowReads.BuildAsync(options.Home);
        var seed = Path.Combine(options.Home, "slow-seed.backup");
        await data.WriteSeedAsync(seed);
        var version = name == Clusters.Baseline ? options with { Root = options.Baselines[0] } : options;
        using var cluster =
            new StoreCluster(version, name) { CacheMiB = CacheMiB, Restore = seed, Wrapper = reads.Wrapper };
        await cluster.StartAsync();
        File.Delete(seed);
        var puts = Workload.Puts(options.ManyKeys) with { ValueBytes = ValueBytes };
        var mix = new Generator(new(cluster.Nodes, cluster.Protocol), puts with { Reads = 0.5, Updates = 0.5 });
        await new WarmUp(mix).RunAsync(SlowTurns.Clients, options.WarmSeconds);

        var victims = 0;
        for (var round = 1; round <= options.Rounds; round++)
        {
            var onAll = new SlowFault("all reads 4 ms", null, end => reads.DelayAsync(4, null, end));
            foreach (var fault in new[] { onAll, OnNextNode(10), OnNextNode(100) })
                await turns.CompareAsync(cluster, fault, puts, withHotKeys: true, round);
        }

        // The nodes take turns, because a node that is slow again waits twice as long for its keys.
        SlowFault OnNextNode(int milliseconds)
        {
            var victim = victims++ % cluster.Nodes.Count;
            var server = cluster.Servers.ElementAt(victim);
            return new($"one's reads {milliseconds} ms", victim, end => reads.DelayAsync(milliseconds, server, end));
        }
    }
}
