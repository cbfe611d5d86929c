using OrleansKv.Client;
using OrleansKv.TestKit.Histories;
using Xunit.Abstractions;

namespace OrleansKv.Faults.Coordination;

/// <summary>Judges the history of a reliable queue while its workers and real nodes are killed.</summary>
/// <remarks>docs/internals/queues.md, Tests.</remarks>
public sealed class ReliableQueueTests(ITestOutputHelper output)
{
    private const int Workers = 16;

    [Fact]
    public async Task Every_job_is_acknowledged_or_dead_and_no_receipt_is_accepted_after_a_later_claim()
    {
        var (kills, jobsPerKill) = (Effort.Of(3, inLongRuns: 50), Effort.Of(100, inLongRuns: 2000));
        await using var cluster = new LocalCluster(hasSilos: false);
        await cluster.StartAsync();
        var load = new JobLoad();

        // Half of the workers use one node each, so that the nodes compete for the jobs.
        using var anyNode = NewClient(cluster.Nodes, learnsNodes: true);
        HttpKeyValueClient[] pinned = [.. cluster.Nodes.Select(node => NewClient([node], learnsNodes: false))];
        try
        {
            await WhileWorkingAsync(async () =>
            {
                for (var kill = 0; kill < kills; kill++)
                {
                    var (victim, before) = (cluster.Nodes[kill % cluster.Nodes.Count], load.Begun);
                    var pushing = load.PushAsync(anyNode, jobsPerKill);
                    await DeliveredAsync(before + (jobsPerKill / 5));
                    await victim.KillAsync();
                    await DeliveredAsync(before + (jobsPerKill / 2));
                    await cluster.BringBackAsync(victim);
                    await pushing;
                }
            });

            // Only a count without workers is exact. In a long run, the pushes get thousands of jobs ahead.
            var within = TimeSpan.FromMinutes(Effort.Of(1, inLongRuns: 30));
            while (!await JobLoad.IsDrainedAsync(anyNode))
                await WhileWorkingAsync(() => Poll.UntilAsync(
                    "the queue drains", () => JobLoad.IsDrainedAsync(anyNode), within: within, state: load.ToString));
            var history = await load.ReadHistoryAsync(anyNode);
            output.WriteLine($"{kills} nodes killed; {history.Dead.Count} dead letters");
            Assert.Empty(history.Violations());
            Assert.True(load.Stale > 0 && history.Dead.Count > 0, $"{load}");
        }
        catch
        {
            output.WriteLine(cluster.Log);
            throw;
        }
        finally
        {
            output.WriteLine($"{load}");
            foreach (var client in pinned) client.Dispose();
        }

        Task DeliveredAsync(int jobs) =>
            Poll.UntilAsync("jobs are delivered", () => load.Begun >= jobs, state: load.ToString);

        async Task WhileWorkingAsync(Func<Task> run)
        {
            using var stop = new CancellationTokenSource();
            var working = Task.WhenAll(Enumerable.Range(0, Workers).Select(i => KeepWorkingAsync(
                load, i % 2 == 0 ? anyNode : pinned[i % pinned.Length], new(Settings.Seed + i), stop.Token)));
            try
            {
                await run();
            }
            finally
            {
                await stop.CancelAsync();
                await working.Soon();
            }
        }
    }

    [Fact]
    public void The_judge_notices_each_broken_rule()
    {
        JobHistory.Use ack = new(1, Attempt: 2, IsAck: true, Sent: 30, CallOutcome.Committed);
        var sound = new JobHistory([new(1, CallOutcome.Committed)], [new(1, 1, 10), new(1, 2, 20)], [ack], [], 5);
        Assert.Empty(sound.Violations());
        (JobHistory History, string Violation)[] broken =
        [
            (sound with { Pushes = [new(1, CallOutcome.NotApplied)] }, "its push was rejected"),
            (sound with { Uses = [ack with { Outcome = CallOutcome.NotApplied }] }, "is lost"),
            (sound with { Dead = [new(1, 5)] }, "ended twice"),
            (sound with { Uses = [], Dead = [new(1, 2)] }, "exactly 5 attempts"),
            (sound with { Claims = [new(1, 2, 10), new(1, 2, 20)] }, "two workers"),
            (sound with { Uses = [ack with { Attempt = 1, Sent = 15 }] }, "despite a later claim"),
            (sound with { Uses = [ack, ack with { Attempt = 1, IsAck = false }] }, "despite a later claim"),
        ];
        Assert.All(broken, each => Assert.Contains(each.Violation, Assert.Single(each.History.Violations())));
    }

    /// <summary>Runs one worker after another, and kills each at a random time.</summary>
    private static async Task KeepWorkingAsync(
        JobLoad load, IKeyValueClient client, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var killed = CancellationTokenSource.CreateLinkedTokenSource(stop);
            killed.CancelAfter(random.Next(3000));
            await load.WorkAsync(client, random, killed.Token);
        }
    }

    private static HttpKeyValueClient NewClient(IEnumerable<Node> nodes, bool learnsNodes)
    {
        var options = new OrleansKvHttpOptions { LearnNodes = learnsNodes };
        foreach (var node in nodes) options.Nodes.Add(node.Http);
        return new(options);
    }
}
