using System.Diagnostics;
using OrleansKv.Faults.Network;
using Xunit.Abstractions;

namespace OrleansKv.Faults.Together;

/// <summary>All features and all faults of one node in the same run: what breaks only where two of them meet.</summary>
public sealed class EverythingTests(ITestOutputHelper output)
{
    /// <summary>
    /// One round of the faults, or as many as begin within KV_FAULTS minutes, and then three in quick succession.
    /// </summary>
    [LongNetworkFact]
    public async Task Sums_are_exact_each_job_is_done_once_and_nothing_stays_reserved()
    {
        await using var cluster = new TroubledCluster(Settings.Seed);
        await cluster.StartAsync();
        using var store = cluster.NewClient();
        using var bank = cluster.NewClient(Shop.Bank);
        using var copy = cluster.NewClient(Maintenance.Copy);
        await using var orleans = cluster.NewOrleansClient();
        await using var callers = new Callers();
        await using var shop = new Shop(store, bank, orleans, callers);
        var (maintenance, time) = (new Maintenance(cluster, copy, callers), Stopwatch.StartNew());
        try
        {
            await shop.StartAsync();
            callers.Start("runs of kv", 1, every: 4000, maintenance.StepAsync);
            do
            {
                await InjectAsync(cluster.Round());
                Results.Append("progress.log", $"{time.Elapsed:hh\\:mm\\:ss} {callers}");
            }
            while (!callers.HasViolations && (!maintenance.HasDoneAll || time.Elapsed.TotalMinutes < Settings.Minutes));
            callers.AllowsForgotten = true;
            await InjectAsync(cluster.Round().Take(3));
            await callers.StopAsync();
            callers.Phase = "the end";
            await shop.VerifyAsync();
            Assert.False(callers.HasViolations, $"{callers}");
            await cluster.IdleAsync();
        }
        finally
        {
            output.WriteLine($"seed {Settings.Seed}, {time.Elapsed:hh\\:mm\\:ss}: {callers}");
            Results.Write("everything.log", cluster.Log);
        }

        async Task InjectAsync(IEnumerable<(string Name, Func<Task> RunAsync)> faults)
        {
            foreach (var fault in faults.TakeWhile(_ => !callers.HasViolations))
            {
                output.WriteLine($"{DateTime.UtcNow:HH:mm:ss.fff} {callers.Phase = fault.Name}");
                await fault.RunAsync();
                await Task.WhenAll(callers.ProgressAsync(), callers.SeparateFaultsAsync());
            }
        }
    }
}
