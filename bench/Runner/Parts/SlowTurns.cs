using System.Diagnostics;
using OrleansKv.Load;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>A fault of <see cref="SlowPart"/>.</summary>
/// <param name="Victim">The node that is slow, and has no clients; null if all are slow.</param>
/// <param name="RunAsync">Causes the fault until the token is canceled.</param>
internal sealed record SlowFault(string Name, int? Victim, Func<CancellationToken, Task> RunAsync);

/// <summary>
/// Compares a faulty turn with the mean of the healthy turns before and after it, so that a steady drift cancels out.
/// </summary>
internal sealed class SlowTurns(Options options)
{
    public const int Clients = 64;

    private const int HotClients = 4;
    private const int HotKeys = 12;
    private const string Before = "before";
    private const string After = "after";
    private const string Healthy = "healthy";
    private const string Faulty = "faulty";

    /// <summary>How long the load runs under a fault before it is measured: the time to notice a slow node.</summary>
    private static readonly TimeSpan FaultyLead = TimeSpan.FromSeconds(5);

    /// <summary>How long the load runs before a healthy turn is measured, since keys may just have moved.</summary>
    private static readonly TimeSpan HealthyLead = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan MaxRecovery = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(250);

    private readonly ResultBook _book = new([]);

    /// <param name="puts">The load of puts. The gets use the same keys.</param>
    public async Task CompareAsync(Cluster cluster, SlowFault fault, Workload puts, bool withHotKeys, int round)
    {
        var scenario = $"{cluster.Name}, {fault.Name}";
        var target = new LoadTarget([.. cluster.Nodes.Where((_, node) => node != fault.Victim)], cluster.Protocol);
        var before = await HealthyTurnAsync(Before);
        using var end = new CancellationTokenSource();
        var running = fault.RunAsync(end.Token);
        try
        {
            await TurnAsync(Faulty, FaultyLead);
        }
        finally
        {
            await end.CancelAsync();
            await running;
        }
        var after = await HealthyTurnAsync(After);
        var mean = before.ToDictionary(figure => figure.Key, figure => (figure.Value + after[figure.Key]) / 2);
        _book.Add(new(scenario, Healthy, round, mean));

        async Task<Dictionary<string, double>> HealthyTurnAsync(string turn)
        {
            if (cluster is StoreCluster store) await AwaitRecoveryAsync(store);
            return await TurnAsync(turn, HealthyLead);
        }

        async Task<Dictionary<string, double>> TurnAsync(string turn, TimeSpan lead)
        {
            var figures = await MeasureAsync(cluster, target, puts, withHotKeys, lead);
            _book.Add(new(scenario, turn, round, figures));
            return figures;
        }
    }

    public string Summary()
    {
        string[] compared = ["puts", "gets", "put-p99", "get-p99", "hot-put-p50", "hot-get-p50"];
        var rows =
            from scenario in _book.Scenarios
            let ratios = compared.Select(figure => Texts.Number(_book.Ratio(scenario, Faulty, Healthy, figure)))
            select (string[])[scenario, .. ratios, FailedShare(scenario, "puts"), FailedShare(scenario, "gets")];
        return "Faulty turns as multiples of the healthy ones; failures as shares of the healthy rate\n\n"
            + Table.Of(["fault", .. compared, "failed-puts", "failed-gets"], [.. rows])
            + "\nThe healthy turn after a fault as a multiple of that before it; most MB of a node in any turn\n\n"
            + Table.Of(
                ["fault", "puts", "gets", Figure.Memory, Figure.PrivateMemory],
                [.. _book.Scenarios.Select(DriftAndMemory)]);
    }

    private string[] DriftAndMemory(string scenario)
    {
        return [scenario, Drift("puts"), Drift("gets"), Most(Figure.Memory), Most(Figure.PrivateMemory)];

        string Drift(string figure) => Texts.Number(_book.Ratio(scenario, After, Before, figure));

        string Most(string figure) =>
            Texts.Number(_book.All.Where(one => one.Scenario == scenario).Max(one => one.Figures[figure]));
    }

    /// <summary>Sums all rounds, because a median would hide the failures of a single one.</summary>
    private string FailedShare(string scenario, string rate)
    {
        return Texts.Number(Sum(Faulty, $"failed-{rate}") / Sum(Healthy, rate));

        double Sum(string turn, string figure) =>
            _book.All.Where(one => one.Scenario == scenario && one.System == turn).Sum(one => one.Figures[figure]);
    }

    private async Task<Dictionary<string, double>> MeasureAsync(
        Cluster cluster, LoadTarget target, Workload puts, bool withHotKeys, TimeSpan lead)
    {
        // Requests of the lead that are stuck at the slow node must not postpone the measurement.
        var leading = new Generator(target, puts).ClosedAsync(Clients, lead);
        await Task.Delay(lead);
        var duration = TimeSpan.FromSeconds(options.Seconds);
        var figures = new Dictionary<string, double>();
        foreach (var load in new[] { puts, Workload.Gets(puts.Keys) })
        {
            var hot = withHotKeys
                ? new Generator(target, load with { Keys = HotKeys }).ClosedAsync(HotClients, duration)
                : null;
            var result = await new Generator(target, load).ClosedAsync(Clients, duration);
            figures[$"{load.Name}s"] = result.Rate;
            figures[$"{load.Name}-p99"] = result.Latencies.Milliseconds(0.99);
            figures[$"failed-{load.Name}s"] = result.Errors / result.Seconds;
            if (hot is not null) figures[$"hot-{load.Name}-p50"] = (await hot).Latencies.Milliseconds(0.5);
            KeepMost(Figure.Memory, Meter.Memory(cluster));
            KeepMost(Figure.PrivateMemory, cluster.Servers.Max(node => node.PrivateMegabytes));
        }
        await leading;
        return figures;

        void KeepMost(string name, double value) => figures[name] = Math.Max(figures.GetValueOrDefault(name), value);
    }

    private static async Task AwaitRecoveryAsync(StoreCluster store)
    {
        var start = Stopwatch.GetTimestamp();
        while (await store.HasSlowNodeAsync())
        {
            if (Stopwatch.GetElapsedTime(start) > MaxRecovery)
                throw new BenchException($"A node is still slow without a fault; see the logs in {store.Home}");
            await Task.Delay(PollPause);
        }
    }
}
