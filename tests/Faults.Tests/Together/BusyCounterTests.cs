using System.Diagnostics;
using OrleansKv.Client;
using OrleansKv.Grains;
using Xunit.Abstractions;

namespace OrleansKv.Faults.Together;

/// <summary>64 callers with the default client increment one key, while its owner is paused and killed.</summary>
/// <remarks>The last third of the faults come in quick succession, where only "at most once" is promised.</remarks>
public sealed class BusyCounterTests(ITestOutputHelper output)
{
    private const int CallerCount = 64;

    [UnixFact, Tier(3)]
    public Task The_count_is_exact_and_every_outcome_known_through_a_few_pauses_and_kills() => RunAsync(2, every: 100);

    [LongFact]
    public Task The_same_holds_for_callers_of_the_grain() => RunAsync(3, every: 100, overOrleans: true);

    [LongFact]
    public Task The_same_holds_for_callers_of_the_grain_through_20_pauses_and_20_kills() =>
        RunAsync(20, every: 1, overOrleans: true);

    [LongFact]
    public Task The_count_is_exact_and_every_outcome_known_through_50_pauses_and_50_kills() => RunAsync(50, every: 1);

    /// <param name="every">Milliseconds between two calls of a caller, at least.</param>
    private async Task RunAsync(int faults, int every, bool overOrleans = false)
    {
        await using var cluster = new LocalCluster(membership: "quorum");
        await cluster.StartAsync();
        var victim = await OwnerAsync(cluster);
        var random = new Random(Settings.Seed);
        using var client = new HttpKeyValueClient(new() { Nodes = { cluster.A.Http, cluster.B.Http, cluster.C.Http } });
        await using var orleans = overOrleans
            ? new RemoteOrleansClient(cluster.Nodes.Select(node => node.Gateway), Process.Start)
            : null;
        await using var callers = new Callers();
        var counter = new Counter("count", callers);
        callers.Start("increments", CallerCount, every, () => orleans is null
            ? counter.IncrementAsync(client)
            : counter.IncrementAsync(key => orleans.IncrementAsync(nameof(IKeyGrain), key)));
        await victim.JoinedAsync();
        await CallersReturnAsync();
        for (var i = 1; i <= faults; i++)
        {
            callers.AllowsForgotten = i > faults * 2 / 3;
            // After a failure, an Orleans client uses one gateway for a while, which need not be the owner.
            if (overOrleans) victim = cluster.Nodes[i % 3];
            // The first is long enough for the client to retry elsewhere, and too short for the node to notice.
            var seconds = i == 1 ? 3 : 0.5 + (7.5 * random.NextDouble());
            callers.Phase = $"pause {i}, of {seconds:0.0} s";
            victim.Pause();
            await Callers.HoldAsync(seconds);
            victim.Resume();
            await RecoverAsync();
            callers.Phase = $"kill {i}";
            await victim.KillAsync();
            victim.Start();
            await RecoverAsync();
        }
        await callers.StopAsync();
        await counter.VerifyAsync(client);
        output.WriteLine($"seed {Settings.Seed}: {callers}");
        Assert.False(callers.HasViolations, $"{callers}");

        async Task RecoverAsync()
        {
            await victim.JoinedAsync();
            await Task.WhenAll(CallersReturnAsync(), callers.SeparateFaultsAsync());
        }

        // The client avoids a node that has failed for a while. A fault in that time would meet none of its requests.
        async Task CallersReturnAsync()
        {
            await callers.ProgressAsync();
            if (overOrleans) return;
            var before = await Task.WhenAll(cluster.Nodes.Select(ServedAsync));
            var served = cluster.Nodes.Zip(before).ToDictionary();
            await Poll.UntilAsync("the callers use the owner again", async () =>
            {
                victim = await OwnerAsync(cluster);
                return await ServedAsync(victim) >= served[victim] + (10 * CallerCount);
            }, state: callers.ToString);
        }
    }

    /// <summary>The current owner of the counter. A node that keeps pausing counts as slow, and owns nothing.</summary>
    private static async Task<Node> OwnerAsync(LocalCluster cluster)
    {
        var status = (await cluster.A.Client.GetAsync("/_/cluster")).MustBe(200).Json();
        var eligible = status.GetProperty("nodes").EnumerateArray()
            .Where(node => node.GetProperty("slow").GetString() is null)
            .Select(node => NodeId.Parse(node.GetProperty("node").GetString()!));
        var owner = Rendezvous.Owner("count", eligible.ToArray());
        return cluster.Nodes.Single(node => node.Name == $"{owner}");
    }

    private static async Task<long> ServedAsync(Node node) =>
        (await node.Client.GetAsync("/_/cluster")).MustBe(200).Json()
            .GetProperty("process").GetProperty("requests").GetInt64();
}
