using System.Globalization;

namespace OrleansKv.Faults.Year;

/// <summary>The metrics of a node at one moment, and the size of its database.</summary>
/// <param name="HeapMiB">
/// The managed objects that the last collection left. A leak shows here sooner than in the resident memory, most of
/// which is code, native caches and free space.
/// </param>
/// <param name="ProcessorSeconds">Since the process started, as are the prepares.</param>
internal sealed record NodeSample(
    double Keys, double Tombstones, double MemoryMiB, double HeapMiB, double FolderMiB, double ProcessorSeconds,
    double Prepares, double ErasingBacklog, bool IsFull)
{
    public const string Heading = "keys,tombstones,memory MiB,heap MiB,folder MiB,processor s,prepares,erasing backlog";

    /// <summary>The name of the file that fills a node's quota. It does not count as a part of the folder.</summary>
    public const string Filler = "filler";

    private const double MiB = 1 << 20;

    /// <returns>Null if the node does not answer, or has not counted its keys yet.</returns>
    public static async Task<NodeSample?> OfAsync(Node node)
    {
        var answer = await node.Client.GetAsync("/_/metrics");
        if (!answer.IsSuccess) return null;
        var lines = answer.Body.Split('\n');
        if (Sum("orleanskv_store_keys") is not { } keys || Sum("orleanskv_store_tombstones") is not { } tombstones)
            return null;
        var files = new DirectoryInfo(Path.Combine(node.Data, "store")).EnumerateFiles();
        return new(
            keys, tombstones,
            MemoryMiB: Sum("dotnet_process_memory_working_set")!.Value / MiB,
            HeapMiB: (Sum("dotnet_gc_last_collection_heap_size") - Sum("dotnet_gc_last_collection_heap_fragmentation"))
                / MiB ?? 0,
            FolderMiB: files.Where(file => file.Exists && file.Name != Filler).Sum(file => file.Length) / MiB,
            ProcessorSeconds: Sum("dotnet_process_cpu_time")!.Value,
            Prepares: Sum("orleanskv_rounds", label: "prepare") ?? 0,
            ErasingBacklog: Sum("orleanskv_erasing_backlog")!.Value,
            IsFull: Sum("orleanskv_disk_full") == 1);

        double? Sum(string name, string label = "")
        {
            var series = Array.FindAll(lines, line =>
                line.StartsWith(name, StringComparison.Ordinal) && line.Contains(label, StringComparison.Ordinal));
            if (series.Length == 0) return null;
            return series.Sum(line => double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));
        }
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Keys},{Tombstones},{MemoryMiB:0},{HeapMiB:0},{FolderMiB:0.0},{ProcessorSeconds:0.0},{Prepares},"
        + $"{ErasingBacklog}");
}
