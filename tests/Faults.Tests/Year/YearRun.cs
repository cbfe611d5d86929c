using OrleansKv.Client;
using OrleansKv.Faults.Load;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>Ages three nodes under load and faults, and then deletes everything.</summary>
internal sealed class YearRun : IAsyncDisposable
{
    private readonly string _name;
    private readonly YearPlan _plan;
    private readonly LocalCluster _cluster;
    private readonly HttpKeyValueClient _store;
    private readonly Callers _callers = new();
    private readonly Churn _churn;
    private readonly Tickets _tickets;
    private readonly WatchedLeases _leases;
    private readonly JobQueue _jobs;
    private readonly Trends _trends;

    /// <param name="name">The name of its files among the <see cref="Results"/>.</param>
    public YearRun(string name, YearPlan plan)
    {
        _name = name;
        _plan = plan;
        // Small caches are full within minutes. From then on, memory that grows is a leak.
        _cluster = new(
            membership: "quorum", timing: new { grace = (int)plan.Grace.TotalMilliseconds },
            disk: new { reserveMiB = 64, quotaMiB = plan.QuotaMiB, cacheMiB = 64 });
        _store = new(new() { Nodes = { _cluster.A.Http, _cluster.B.Http, _cluster.C.Http } });
        _churn = new(_store, plan, _callers);
        _tickets = new(_cluster, _churn, plan, _callers);
        _leases = new(_store, _churn, _callers);
        _jobs = new(_store, _callers);
        _trends = new(_cluster, _callers, $"{name}.csv");
    }

    private string Summary =>
        $"{_churn.Created} keys created, {_churn.Doubtful.Count} puts unknown; {_tickets}; {_leases}\n{_callers}";

    public async Task RunAsync(int seed)
    {
        Results.Write($"{_name}.md", $"seed {seed}, {_plan}\n");
        await _cluster.StartAsync();
        await _churn.FillArchiveAsync();
        await using var recorded = new FaultLoad(_cluster.Nodes, seed, pause: TimeSpan.FromMilliseconds(300));
        await _leases.StartAsync();
        _churn.Start();
        _tickets.Start();
        _jobs.Start();
        _callers.Start("samples", 1, every: 5000, () => _trends.SampleAsync(_churn.Created));

        await InjectFaultsAsync(new(_cluster, _plan, seed));
        await Poll.UntilAsync("a retry is recognized", () => _tickets.Recognized > 0, state: () => Summary);

        _callers.Phase = "the end";
        await Task.WhenAll(_callers.StopAsync(), recorded.StopAsync());
        if (_plan.ShowsTrends) Report(_trends.CheckLevels(_plan));
        await _churn.FinishAsync();
        await _jobs.FinishAsync();
        await _leases.FinishAsync();
        await Verdict.PassAsync(_cluster, recorded);
        Report($"The histories of {recorded.Recorder.Count} operations are linearizable.");
        await _store.DeleteRangeAsync(new() { Prefix = recorded.Prefix });
        foreach (var keys in _churn.Doubtful.Chunk(500)) await _churn.DeleteAsync(keys, mustExist: false);
        Assert.False(_callers.HasViolations, Summary);
        await ShrinkAsync();
    }

    public async ValueTask DisposeAsync()
    {
        Report(Summary);
        Results.Write($"{_name}.log", _cluster.Log);
        await _callers.DisposeAsync();
        await _leases.DisposeAsync();
        _store.Dispose();
        await _cluster.DisposeAsync();
    }

    /// <summary>After each fault, all nodes must catch up while the load continues.</summary>
    private async Task InjectFaultsAsync(YearFaults faults)
    {
        using var turns = new PeriodicTimer(_plan.Turn);
        for (var turn = 0; turn < _plan.Turns; turn++)
        {
            var fault = faults.Of(turn);
            _callers.Phase = fault.Name;
            await fault.RunAsync();
            _callers.Phase = $"after {fault.Name}";
            await _cluster.JoinedAsync();
            foreach (var node in _cluster.Nodes) await _cluster.CaughtUpAsync(node, underLoad: true);
            _callers.Phase = "no fault";
            Results.Append("progress.log", $"turn {turn + 1} of {_plan.Turns}, {fault.Name}: {Summary}");
            await turns.WaitForNextTickAsync();
        }
    }

    /// <summary>Waits until every replica has erased its keys, and returned the space of the archive.</summary>
    private async Task ShrinkAsync()
    {
        // The retry log goes on expiring for five minutes, by about one key for each batch of retries.
        var fewTombstones = 2 * _plan.KeysPerSecond;
        NodeSample?[] samples = [];
        var took = await Poll.UntilAsync(
            "the stores are empty and small",
            async () =>
            {
                await Callers.HoldAsync(1);
                samples = await _trends.SampleAsync(_churn.Created);
                // The one key that stays is the last position of the queue. Any other has come back, or not expired.
                return samples.All(sample => sample is { Keys: 1 }
                    && sample.Tombstones <= fewTombstones && sample.FolderMiB < _plan.ArchiveMiB * 0.6);
            },
            within: (3 * _plan.Grace) + (2 * Poll.Patience), State);
        Report($"{took.TotalSeconds:0} s after the last delete: {State()}");

        string State() => $"{NodeSample.Heading}: {string.Join<NodeSample?>("; ", samples)}";
    }

    private void Report(string paragraph) => Results.Append($"{_name}.md", $"\n{paragraph}");
}
