using System.Text.Json;
using OrleansKv.Client;
using OrleansKv.Faults.Load;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>Ages three nodes under load and faults, and then deletes everything.</summary>
internal sealed class YearRun : IAsyncDisposable
{
    /// <summary>The longest wait for work that grows with the load: catching up, erasing and compacting.</summary>
    private static readonly TimeSpan Patience = 5 * Poll.Patience;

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
        await using var recorded = new FaultLoad(_cluster.Nodes, seed, pause: TimeSpan.FromSeconds(1))
        {
            AllowsFullDisks = () => _callers.AllowsFullDisks,
        };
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
        // The retry log goes on expiring for five minutes, by about one key for each batch of retries.
        await UntilAllNodesAsync("The tombstones are erased", node => node.Tombstones <= 2 * _plan.KeysPerSecond);
        await UntilAllNodesAsync("The folders have shrunk", node => node.FolderMiB < 0.75 * _plan.ArchiveMiB);

        await Verdict.PassAsync(_cluster, recorded);
        Report($"The histories of {recorded.Recorder.Count} operations are linearizable.");
        await _store.DeleteRangeAsync(new() { Prefix = recorded.Prefix });
        foreach (var keys in _churn.Doubtful.Chunk(500)) await _churn.DeleteAsync(keys, mustExist: false);
        // Only the last position of the queue stays. Any other key has come back, or has not expired.
        await UntilAllNodesAsync("The keys are gone", node => node.Keys == 1);
        Assert.False(_callers.HasViolations, Summary);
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
            _callers.AllowsFullDisks = YearFaults.FillsDisk(turn);
            await fault.RunAsync();
            _callers.Phase = $"after {fault.Name}";
            var recovery = await Poll.UntilAsync(
                $"all nodes recover after {fault.Name}",
                async () => (await Task.WhenAll(_cluster.Nodes.Select(HasRecoveredAsync))).All(has => has),
                Patience, () => _cluster.Log);
            _callers.Phase = "no fault";
            if (_callers.AllowsFullDisks) await _callers.ProgressAsync(); // refusals may still be on their way
            _callers.AllowsFullDisks = false;
            Results.Append(
                "progress.log",
                $"turn {turn + 1}/{_plan.Turns}: {fault.Name}, recovered in {recovery.TotalSeconds:0} s; {Summary}");
            await turns.WaitForNextTickAsync();
        }
    }

    private static async Task<bool> HasRecoveredAsync(Node node)
    {
        Assert.True(node.IsRunning, node.Log);
        if (await node.Client.GetAsync("/_/cluster") is not { IsSuccess: true } answer) return false;
        return answer.Json().Deserialize<ClusterStatus>(JsonSerializerOptions.Web) is { Ready: true, Silo: "up" } status
            && status.Nodes.All(peer => peer is { State: "up" or "self", CaughtUp: true });
    }

    /// <summary>Keeps sampling until something holds for every node, and reports how long that took.</summary>
    private async Task UntilAllNodesAsync(string what, Func<NodeSample, bool> holds)
    {
        NodeSample?[] samples = [];
        var took = await Poll.UntilAsync(
            what,
            async () =>
            {
                await Callers.HoldAsync(1);
                samples = await _trends.SampleAsync(_churn.Created);
                return samples.All(sample => sample is not null && holds(sample));
            },
            Patience, State);
        Report($"{what} after {took.TotalSeconds:0} s. {State()}");

        string State() => $"{NodeSample.Heading}: {string.Join<NodeSample?>("; ", samples)}";
    }

    private void Report(string paragraph) => Results.Append($"{_name}.md", $"\n{paragraph}");
}
