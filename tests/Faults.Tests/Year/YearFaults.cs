using System.Diagnostics;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>Makes the nodes restart, fill up and lag, one at a time. None of these faults needs root.</summary>
internal sealed class YearFaults(LocalCluster cluster, YearPlan plan, int seed)
{
    private const int Kinds = 3;

    private readonly Random _random = new(seed);

    public static bool FillsDisk(int turn) => turn % Kinds == 1;

    /// <summary>The fault of a turn. Within nine turns, each kind hits each node.</summary>
    public (string Name, Func<Task> RunAsync) Of(int turn)
    {
        var (round, kind) = Math.DivRem(turn, Kinds);
        var node = cluster.Nodes[(round + kind) % cluster.Nodes.Count];
        var seconds = plan.LongestFault.TotalSeconds * (0.25 + (0.75 * _random.NextDouble()));
        if (FillsDisk(turn)) return ($"{node.Name} is full", () => FillAsync(node, seconds));
        if (kind == 2) return ($"{node.Name} lags", () => LagAsync(node, seconds));

        // A restart would hide a leak, so A keeps running after its first one.
        if (node == cluster.A && round > 0) node = cluster.Nodes[_random.Next(1, cluster.Nodes.Count)];
        return round % 2 == 0
            ? ($"{node.Name} is killed", () => RestartAsync(node, node.KillAsync(), seconds))
            : ($"{node.Name} is stopped", () => RestartAsync(node, node.TerminateAsync(), seconds));
    }

    private static async Task RestartAsync(Node node, Task exit, double seconds)
    {
        await exit;
        await Callers.HoldAsync(seconds);
        node.Start();
    }

    /// <summary>Lets the node run a fifth of the time, in pauses too short for its peers to suspect it.</summary>
    private static async Task LagAsync(Node node, double seconds)
    {
        var time = Stopwatch.StartNew();
        while (time.Elapsed.TotalSeconds < seconds)
        {
            node.Pause();
            await Callers.HoldAsync(0.4);
            node.Resume();
            await Callers.HoldAsync(0.1);
        }
    }

    /// <summary>Uses up the quota with a sparse file: every file beside those of the database counts.</summary>
    private async Task FillAsync(Node node, double seconds)
    {
        var filler = Path.Combine(node.Data, "store", NodeSample.Filler);
        using (var file = File.Create(filler)) file.SetLength((2L * plan.QuotaMiB) << 20);
        await Poll.UntilAsync($"{node.Name} is full", async () => await NodeSample.OfAsync(node) is { IsFull: true });
        await Callers.HoldAsync(seconds);
        File.Delete(filler);
        await Poll.UntilAsync($"{node.Name} has room", async () => await NodeSample.OfAsync(node) is { IsFull: false });
    }
}
