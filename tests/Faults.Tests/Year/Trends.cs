using System.Diagnostics;
using OrleansKv.Faults.Together;

namespace OrleansKv.Faults.Year;

/// <summary>Samples the nodes into a CSV file, and checks that nothing grows with the age of the cluster.</summary>
internal sealed class Trends
{
    private readonly LocalCluster _cluster;
    private readonly Callers _callers;
    private readonly string _file;
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private readonly List<Row> _rows = [];
    private (double Seconds, long Created) _last;

    public Trends(LocalCluster cluster, Callers callers, string file)
    {
        _cluster = cluster;
        _callers = callers;
        _file = file;
        Results.Write(file, $"seconds,phase,created,created per s,node,{NodeSample.Heading}\n");
    }

    /// <summary>Adds a row for each node that answers. One call at a time.</summary>
    /// <param name="created">How many keys the load has created so far.</param>
    public async Task<NodeSample?[]> SampleAsync(long created)
    {
        var seconds = _time.Elapsed.TotalSeconds;
        var rate = (created - _last.Created) / (seconds - _last.Seconds);
        _last = (seconds, created);
        var samples = await Task.WhenAll(_cluster.Nodes.Select(NodeSample.OfAsync));
        foreach (var (node, sample) in _cluster.Nodes.Zip(samples))
        {
            if (sample is null) continue;
            _rows.Add(new(node, created, sample));
            Results.Append(_file, $"{seconds:0},{_callers.Phase},{created},{rate:0},{node.Name},{sample}");
        }
        return samples;
    }

    /// <summary>
    /// Compares the last quarter of the samples with the second; in the first, caches are still filling. Anything that
    /// grows steadily from zero more than doubles between the two.
    /// </summary>
    /// <returns>A table of the medians in each quarter.</returns>
    public string CheckLevels(YearPlan plan)
    {
        List<string> table = ["| median in each quarter | 1 | 2 | 3 | 4 |", "|---|---|---|---|---|"];
        foreach (var node in _cluster.Nodes)
        {
            var rows = _rows.FindAll(row => row.Node == node);
            var samples = rows.ConvertAll(row => row.Sample);
            Check($"{node.Name}: keys", samples.Select(s => s.Keys), factor: 1.5);
            Check($"{node.Name}: tombstones", samples.Select(s => s.Tombstones), factor: 1.75);
            Check($"{node.Name}: memory, MiB", samples.Select(s => s.MemoryMiB), factor: 1.25);
            Check($"{node.Name}: managed heap, MiB", samples.Select(s => s.HeapMiB), factor: 1.5);
            Check(
                $"{node.Name}: folder without the archive, MiB", samples.Select(s => s.FolderMiB - plan.ArchiveMiB),
                factor: 1.75);
            // The load is paced, so a node that gets slower shows it here first, however busy the machine is.
            Check($"{node.Name}: processor µs for each new key", rows.Zip(rows.Skip(1), CostPerKey), factor: 1.5);
        }
        return string.Join('\n', table);

        void Check(string name, IEnumerable<double> values, double factor)
        {
            var all = values.ToArray();
            var medians = all.Chunk((all.Length + 3) / 4).Select(part => part.Order().ElementAt(part.Length / 2))
                .ToArray();
            table.Add($"| {name} | {string.Join(" | ", medians.Select(median => $"{median:0}"))} |");
            _callers.Check(medians[^1] <= factor * medians[1], $"{name} grew from {medians[1]:0} to {medians[^1]:0}");
        }
    }

    private static double CostPerKey(Row before, Row after) =>
        1e6 * (after.Sample.ProcessorSeconds - before.Sample.ProcessorSeconds)
        / Math.Max(1, after.Created - before.Created);

    private sealed record Row(Node Node, long Created, NodeSample Sample);
}
