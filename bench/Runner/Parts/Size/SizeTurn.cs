using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>What an operator does with a system, by its own commands. A canceled step is abandoned.</summary>
internal interface ISizedSystem
{
    Cluster Cluster { get; }

    /// <summary>Starts three nodes that have the data.</summary>
    Task LoadAsync(SizeData data);

    Task PutAsync(string key, byte[] value);

    Task<long> CountAsync(CancellationToken cancellation);

    Task BackUpAsync(string file, CancellationToken cancellation);

    /// <summary>Completes when a fourth node has the data, and votes.</summary>
    Task AddNodeAsync(CancellationToken cancellation);

    /// <summary>Completes when three new nodes serve.</summary>
    Task RestoreAsync(string file);
}

/// <summary>The steps of <see cref="SizePart"/> for one system.</summary>
/// <param name="files">A folder for backups and copies.</param>
internal sealed class SizeTurn(Options options, SizeData data, ISizedSystem system, BulkFigures figures, string files)
{
    private const int Clients = 64;

    private readonly Cluster _cluster = system.Cluster;

    public async Task RunAsync()
    {
        await StepAsync("loading in random order", _ => system.LoadAsync(data));
        await Parallel.ForEachAsync(
            data.Shuffled(seed: 2).Take(data.Keys / 100), new ParallelOptions { MaxDegreeOfParallelism = Clients },
            async (entry, _) => await system.PutAsync(entry.Key, entry.Value));
        await StepAsync("until the nodes are idle", IdleAsync);
        await CopyAsync();
        await StepAsync("count", CountAsync);
        var backup = Path.Combine(files, $"{_cluster.Name}.backup");
        var resident = _cluster.Servers.Max(node => node.MemoryMegabytes);
        await StepAsync("backup", cancellation => system.BackUpAsync(backup, cancellation));
        figures.Add("backup: growth of a node, MB", _cluster.Servers.Max(node => node.MemoryMegabytes) - resident);
        await LoadAsync(Workload.Gets(data.Keys));
        await LoadAsync(Workload.Puts(data.Keys) with { ValueBytes = data.ValueBytes });
        await StepAsync("a fourth node, until it votes", system.AddNodeAsync);
        figures.Add("a fourth node: its folder, MB", Megabytes(node: 3));
        figures.Add("a fourth node: its most memory, MB", _cluster.Servers.Last().PeakMegabytes);
        _cluster.Stop();
        if (!File.Exists(backup)) return; // after an unfinished backup, that of the turn before is restored
        await StepAsync("restore, until three nodes serve", _ => system.RestoreAsync(backup));
        figures.Add("restore: most memory of a node, MB", _cluster.Servers.Max(node => node.PeakMegabytes));
        await StepAsync("count after the restore", CountAsync);
        await Generator(Workload.Puts(data.Keys)).ClosedAsync(Clients, TimeSpan.FromSeconds(options.Seconds));
        int[] nodes = [0, 1, 2];
        Array.ForEach(nodes, _cluster.KillNode);
        await StepAsync("start after a crash of all nodes", _ => Task.WhenAll(nodes.Select(_cluster.RestartAsync)));
        await StepAsync("count after the crash", CountAsync);
    }

    private async Task StepAsync(string name, Func<CancellationToken, Task> step)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(options.Patience));
        try
        {
            figures.Add($"{name}, s", await BulkFigures.SecondsAsync(() => step(patience.Token)));
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            figures.Add($"{name}: unfinished after, s", options.Patience);
        }
    }

    /// <summary>Compactions continue after a load, and would be counted in the next steps.</summary>
    private async Task IdleAsync(CancellationToken cancellation)
    {
        for (double before = -1, now; (now = _cluster.Servers.Sum(node => node.CpuSeconds)) - before > 1; before = now)
            await Task.Delay(TimeSpan.FromSeconds(2), cancellation);
    }

    /// <summary>The limit for all steps that move the data. The node is frozen so that its files stay.</summary>
    private async Task CopyAsync()
    {
        var copy = Path.Combine(files, "copy");
        _cluster.Freeze();
        figures.Add("the folder of a node, MB", Megabytes(node: 0));
        await StepAsync("a plain copy of it, synced", cancellation => Server.RunAsync(
            $"sh -c \"cp -R --reflink=never '{_cluster.Folder(0)}' '{copy}' && sync -f '{copy}'\"", copy + ".log",
            cancellation));
        _cluster.Thaw();
        Directory.Delete(copy, recursive: true);
        await Generator(Workload.Gets(1)).SettleAsync(Clients, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));
    }

    private double Megabytes(int node) => new DirectoryInfo(_cluster.Folder(node))
        .EnumerateFiles("*", SearchOption.AllDirectories)
        .Where(file => file.Exists && file.Directory!.Name != "store.scrub") // hard links
        .Sum(file => file.Length) / (double)(1 << 20);

    private async Task CountAsync(CancellationToken cancellation)
    {
        var count = await system.CountAsync(cancellation);
        if (count != data.Keys) throw new BenchException($"{count} keys were counted, and {data.Keys} written");
    }

    private async Task LoadAsync(Workload workload)
    {
        var generator = Generator(workload);
        for (var round = 0; round < options.Rounds; round++)
        {
            var result = await generator.ClosedAsync(Clients, TimeSpan.FromSeconds(options.Seconds));
            figures.Add($"uniform {workload.Name}s a second", result.Rate);
            if (result.Errors > 0) figures.Add($"failed {workload.Name}s", result.Errors);
        }
    }

    private Generator Generator(Workload workload) => new(new(_cluster.Nodes, _cluster.Protocol), workload);
}
