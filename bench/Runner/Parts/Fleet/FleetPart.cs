using System.Diagnostics;
using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>What thousands of mostly idle clients cost, each case with a tenth of them and with all.</summary>
internal sealed class FleetPart(Cluster cluster, Options options)
{
    private const int Writers = 64;
    private const int Settings = 200;

    private static readonly TimeSpan RegistrationLife = TimeSpan.FromMinutes(10);

    /// <summary>A measurement of idle clients spans one heartbeat of each watch, and one renewal of each key.</summary>
    private TimeSpan Period => TimeSpan.FromSeconds(options.IsQuick ? 1 : 10);

    private int Watchers => (int)Math.Max(200, options.ManyKeys / 100);

    private Server FirstNode => cluster.Servers.First();

    private double CpuSeconds => cluster.Servers.Sum(server => server.CpuSeconds);

    public static async Task RunAsync(Options options)
    {
        foreach (var name in options.Systems.Intersect([Clusters.Store, Clusters.Baseline, Clusters.EtcdGrpc]))
        {
            Console.WriteLine($"\n{name}");
            using var cluster = Clusters.Make(name, options);
            await cluster.StartAsync();
            await new FleetPart(cluster, options).MeasureAsync();
        }
    }

    private static void Show(int size, string what, string figures) =>
        Console.WriteLine($"  {size,6:N0} {what,-32} {figures}");

    private async Task MeasureAsync()
    {
        // Only this store compiles while it runs.
        var warmUp = TimeSpan.FromSeconds(Math.Min(options.WarmSeconds, cluster is StoreCluster ? 25 : 3));
        await using (var one = Crowd.AtFirstNode(cluster, 1))
        {
            await one.FollowAsync(stop => one.First.WatchAsync("idle/", null, stop));
            await CostOfPutAsync(warmUp);
            for (var i = 0; i < Settings; i++) await one.First.PutAsync($"settings/{i}", new('v', 100));
        }
        await AtBothSizesAsync(Watchers, IdleAsync);
        await AtBothSizesAsync(Watchers, OneChangeAsync);
        await AtBothSizesAsync(Watchers / 5, StartTogetherAsync);
        await WaitUntilIdleAsync();
        await StartTogetherAsync(2 * Watchers / 5);
        await AtBothSizesAsync(Watchers / 10, RegistrationAsync);
        await AtBothSizesAsync(Watchers / 20, LockAsync);
        var position = await MissChangesAsync(3 * Watchers);
        await AtBothSizesAsync(Watchers / 10, size => ResumeAsync(size, position));
    }

    private async Task AtBothSizesAsync(int largest, Func<int, Task> measure)
    {
        foreach (var size in (int[])[largest / 10, largest])
        {
            await WaitUntilIdleAsync();
            await measure(size);
        }
    }

    private async Task IdleAsync(int size)
    {
        var before = await CostOfPutAsync(Period / 3);
        var memory = FirstNode.MemoryMegabytes;
        double beside;
        await using (var crowd = Crowd.AtFirstNode(cluster, size))
        {
            await crowd.GraduallyAsync((one, i) => crowd.FollowAsync(stop => one.WatchAsync($"idle/{i}/", null, stop)));
            await WaitUntilIdleAsync();
            beside = await CostOfPutAsync(Period);
            memory = FirstNode.MemoryMegabytes - memory;
        }
        await WaitUntilIdleAsync();
        var alone = (before + await CostOfPutAsync(Period / 3)) / 2;
        Show(size, "idle watchers of one node", $"a put costs it {beside / alone:0.00} times; {memory:+0;-0} MB");
    }

    private async Task OneChangeAsync(int size)
    {
        await using var crowd = Crowd.AtFirstNode(cluster, size);
        await crowd.GraduallyAsync((one, _) => crowd.FollowAsync(stop => one.WatchAsync($"flag/{size}", null, stop)));
        var rounds = new List<Cost>();
        while (rounds.Count < 3)
            rounds.Add(await CostAsync(async () =>
            {
                var expected = crowd.Events + size;
                await crowd.First.PutAsync($"flag/{size}", $"{rounds.Count}");
                await crowd.UntilEventsAsync(expected);
            }));
        Show(size, "watchers get one change", $"{rounds.OrderBy(cost => cost.Seconds).ElementAt(1)}");
    }

    private async Task StartTogetherAsync(int size)
    {
        await using var crowd = Crowd.AtAllNodes(cluster, size);
        var failed = 0;
        var cost = await CostAsync(() => crowd.TogetherAsync(async (one, _) =>
        {
            if (await one.TryListAsync("settings/") != Settings) Interlocked.Increment(ref failed);
        }));
        Show(size, $"list {Settings} settings together", $"{cost}; {failed} gave up");
    }

    private async Task RegistrationAsync(int size)
    {
        var prefix = $"services/{size}/";
        await using var crowd = Crowd.AtAllNodes(cluster, size);
        await crowd.GraduallyAsync((one, i) => one.RegisterAsync($"{prefix}{i}", RegistrationLife));
        await crowd.GraduallyAsync((one, _) => crowd.FollowAsync(stop => one.DiscoverAsync(prefix, stop)));
        var cost = await CostAsync(() => crowd.TogetherAsync(async (one, i) =>
        {
            await Task.Delay(Period * (i + 1) / size);
            await one.RenewAsync($"{prefix}{i}", RegistrationLife);
        }));
        Show(size, "renew, and watch each other", $"{cost.Cores:0.00} cores; {crowd.Events:N0} events");
    }

    private async Task LockAsync(int size)
    {
        var name = $"job{size}";
        await using var holder = Crowd.AtAllNodes(cluster, 1);
        await using var crowd = Crowd.AtAllNodes(cluster, size);
        var served = Task.CompletedTask;
        Cost held = default;
        await holder.First.WithLockAsync(name, async () =>
        {
            served = crowd.TogetherAsync((one, _) => one.WithLockAsync(name, () => Task.CompletedTask));
            await Task.Delay(Period / 2);
            held = await CostAsync(() => Task.Delay(Period));
        });
        var passing = await CostAsync(() => served);
        Show(size, "wait for one lock", $"{held.Cores:0.00} cores; then {size / passing.Seconds:0} holders a second");
    }

    /// <returns>The position before the changes, of which only the last one is watched.</returns>
    private async Task<string?> MissChangesAsync(int changes)
    {
        await using var crowd = Crowd.AtFirstNode(cluster, Writers);
        var start = await crowd.First.WatchAsync("resumed/", null, CancellationToken.None).FirstAsync();
        await crowd.TogetherAsync(async (one, first) =>
        {
            for (var i = first; i < changes; i += Writers) await one.PutAsync($"missed/{i}", "v");
        });
        await crowd.First.PutAsync("resumed/last", "v");
        return start.Position;
    }

    private async Task ResumeAsync(int size, string? position)
    {
        cluster.StopNode(0);
        await cluster.RestartAsync(0);
        await WaitUntilIdleAsync();
        await using var crowd = Crowd.AtFirstNode(cluster, size);
        var cost = await CostAsync(() => crowd.TogetherAsync((one, _) => crowd.FollowAsync(stop =>
            from seen in one.WatchAsync("resumed/", position, stop)
            where seen.Key is not null
            select seen with { Key = null }))); // established once it has caught up
        Show(size, "resume after a restart", $"{cost}");
    }

    /// <returns>The processor time of the first node for one put, in seconds.</returns>
    private async Task<double> CostOfPutAsync(TimeSpan time)
    {
        var generator = new Generator(new(cluster.Nodes, cluster.Protocol), Workload.Puts(options.Keys));
        var before = FirstNode.CpuSeconds;
        var result = await generator.ClosedAsync(Writers, time);
        return (FirstNode.CpuSeconds - before) / result.Latencies.Count;
    }

    /// <summary>Waits, for at most half a period, until the nodes have finished the work of the last step.</summary>
    private async Task WaitUntilIdleAsync()
    {
        for (var i = 0; i < 10; i++)
            if ((await CostAsync(() => Task.Delay(Period / 20))).Cores < 0.15)
                return;
    }

    private async Task<Cost> CostAsync(Func<Task> step)
    {
        var before = CpuSeconds;
        var start = Stopwatch.GetTimestamp();
        await step();
        return new(Stopwatch.GetElapsedTime(start).TotalSeconds, CpuSeconds - before);
    }

    /// <param name="CpuSeconds">The processor time of all nodes.</param>
    private readonly record struct Cost(double Seconds, double CpuSeconds)
    {
        public double Cores => CpuSeconds / Seconds;

        public override string ToString() => $"{Seconds:0.00} s, with {CpuSeconds:0.00} s of processor time";
    }
}
