using OrleansKv.Client;
using OrleansKv.Load;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// What callers get that do not wait for their answers: during lasting overload, and after a burst or a pause. Each
/// server has a quarter of a core, or the generator could not outrun them.
/// </summary>
internal sealed class OverloadPart(Options options)
{
    /// <summary>The load before and after a disturbance, as a multiple of the capacity.</summary>
    private const double Normal = 0.7;
    private const double BurstFactor = 4;
    private const int DisturbanceSeconds = 5;

    /// <summary>A system has recovered once all new calls succeed within this many seconds.</summary>
    private const double PromptSeconds = 2;

    private static readonly double[] Factors = [1, 3, 6];
    private static readonly Value Content = Value.FromText(new('v', 100));

    private readonly List<Line> _lines = [];

    /// <summary>Goodput is counted after the deadline's length, when the queues no longer grow.</summary>
    private double RampSeconds => options.IsQuick ? 1 : OpenLoad.Deadline.TotalSeconds;

    private int Counted => 2 * options.Seconds;

    private long AnyKey => Random.Shared.NextInt64(options.Keys);

    public async Task RunAsync()
    {
        if (options.IsWithoutSilos) throw new BenchException("The Orleans client needs nodes with silos");
        if (options.Systems.Contains(Clusters.Store)) await MeasureStoreAsync();
        if (options.Systems.Contains(Clusters.EtcdGrpc)) await MeasureEtcdAsync();
        var folder = Directory.CreateDirectory(Path.Combine(options.Home, "results"));
        var path = Path.Combine(folder.FullName, "overload.svg");
        (double, string)[] ticks =
            [.. Enumerable.Range(0, (int)Factors[^1] + 1).Select(i => (i / Factors[^1], $"{i}"))];
        await File.WriteAllTextAsync(
            path, Chart.Svg([new("Good puts a second", "offered load, as a multiple of the capacity", ticks, _lines)]));
        Console.WriteLine($"written to {path}");
    }

    private static CallEnd EndOf(WriteResult result) => result switch
    {
        WriteResult.Committed => CallEnd.Succeeded,
        WriteResult.Unknown => CallEnd.Unknown,
        _ => CallEnd.NotApplied,
    };

    private static void Show(string what, string figures, TimedCall[] calls) => Console.WriteLine(
        $"  {what,-12} {figures}; of {calls.Length:N0} calls, {calls.Count(call => call.End == CallEnd.NotApplied):N0} "
        + $"not applied and {calls.Count(call => call.End == CallEnd.Unknown):N0} unknown");

    private async Task MeasureStoreAsync()
    {
        using var store = new StoreCluster(options);
        await using var clients = new ServiceClients(store);
        await store.StartAsync();
        var both = new[] { ("Orleans client", 1, clients.OverOrleans), ("HTTP client", 3, clients.OverHttp) };

        // Both warm up first. Nodes that are still compiling would show a capacity that no multiple overloads.
        foreach (var (_, _, connecting) in both)
            await OpenLoad.CapacityAsync(PutOf(await connecting.Value), options.WarmSeconds / 2.0);
        foreach (var (name, colour, connecting) in both)
            await MeasureAsync(name, colour, store, PutOf(await connecting.Value));

        Func<Task<CallEnd>> PutOf(IKeyValueClient client) =>
            async () => EndOf(await client.TrySetAsync(Protocol.KeyName(AnyKey), Content));
    }

    private async Task MeasureEtcdAsync()
    {
        using var etcd = Clusters.Make(Clusters.EtcdGrpc, options);
        await etcd.StartAsync();
        var members = await Task.WhenAll(
            etcd.Nodes.Select(node => etcd.Protocol.ConnectAsync(node, CancellationToken.None).AsTask()));
        await OpenLoad.CapacityAsync(PutAsync, options.Seconds);
        await MeasureAsync("etcd", colour: 2, etcd, PutAsync);

        // Every failure counts as unknown, which is true of a timeout.
        async Task<CallEnd> PutAsync()
        {
            using var deadline = new CancellationTokenSource(OpenLoad.Deadline);
            var key = AnyKey;
            var outcome = await members[key % members.Length].PutAsync(key, Content.Bytes, deadline.Token);
            return outcome == Ending.Success ? CallEnd.Succeeded : CallEnd.Unknown;
        }
    }

    private async Task MeasureAsync(string name, int colour, Cluster cluster, Func<Task<CallEnd>> put)
    {
        using var quota = new CpuQuota(cluster.Servers);
        var capacity = await OpenLoad.CapacityAsync(put, Counted);
        Console.WriteLine($"\n{name}: a capacity of {capacity:N0} puts a second");
        await RecoverAsync("a burst", BurstFactor);
        cluster.Freeze();
        await using (new Timer(_ => cluster.Thaw(), null, DisturbanceSeconds * 1000, Timeout.Infinite))
            await RecoverAsync("a pause", Normal);

        List<(double, double)> points = [(0, 0)];
        foreach (var factor in Factors)
        {
            var calls = await OpenLoad.RunAsync(put, (factor * capacity, RampSeconds + Counted));
            var good = calls.Count(
                call => call.IsGood && call.Ended >= RampSeconds && call.Ended < RampSeconds + Counted);
            var goodput = (double)good / Counted;
            points.Add((factor / Factors[^1], goodput));
            Show($"{factor} times", $"{goodput:N0} good a second, {goodput / capacity:0.00} of the capacity", calls);
        }
        _lines.Add(new(name, colour, points));

        async Task RecoverAsync(string what, double factor)
        {
            var calls = await OpenLoad.RunAsync(
                put, (factor * capacity, DisturbanceSeconds), (Normal * capacity, RampSeconds));
            var late = calls.Where(call => !call.IsGood || call.Seconds > PromptSeconds).DefaultIfEmpty().ToList();
            var recovered = Math.Max(0, late.Max(call => call.Due) - DisturbanceSeconds);
            var drained = Math.Max(0, late.Max(call => call.Ended) - DisturbanceSeconds);
            var figures = recovered > 0.95 * RampSeconds
                ? $"no recovery within {RampSeconds} s"
                : $"new calls are prompt after {recovered:0.0} s, the backlog is gone after {drained:0.0} s";
            Show(what, figures, calls);
        }
    }
}
