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

    Task<long> CountAsync(string prefix, CancellationToken cancellation);

    Task ExportAsync(string file, CancellationToken cancellation);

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
    private const int Writers = 8;
    private const int MaxWorkingSet = 10_000;

    /// <summary>Random gets for each key of the working set, after which 96% of its keys were read twice.</summary>
    private const int WarmingGets = 5;

    /// <summary>How long the writers run alone. etcd refuses a new member for this long after a restart.</summary>
    private static readonly TimeSpan WritersAlone = TimeSpan.FromSeconds(5);

    private readonly Cluster _cluster = system.Cluster;
    private readonly Workload _puts = Workload.Puts(data.Keys) with { ValueBytes = data.ValueBytes };

    public async Task RunAsync()
    {
        await StepAsync("loading in random order", _ => system.LoadAsync(data));
        await Parallel.ForEachAsync(
            data.Shuffled(seed: 2).Take(data.Keys / 100), new ParallelOptions { MaxDegreeOfParallelism = Clients },
            async (entry, _) => await system.PutAsync(entry.Key, entry.Value));
        await StepAsync("until the nodes are idle", IdleAsync);
        await CopyAsync();
        await StepAsync("first count", CountAsync);
        await WarmCountAsync("warm count of all keys", SizeData.Prefix, data.Keys);
        var tenth = data.Tenth();
        await WarmCountAsync($"warm count of a prefix with {tenth.Keys:N0} keys", tenth.Prefix, tenth.Keys);
        var backup = Path.Combine(files, $"{_cluster.Name}.backup");
        var resident = _cluster.Servers.Max(node => node.MemoryMegabytes);
        await StepAsync("backup", cancellation => system.BackUpAsync(backup, cancellation));
        figures.Add("backup: growth of a node, MB", _cluster.Servers.Max(node => node.MemoryMegabytes) - resident);
        var export = Path.Combine(files, "export");
        File.Delete(export);
        await StepAsync("export", cancellation => system.ExportAsync(export, cancellation));
        File.Delete(export);
        await RandomLoadsAsync();
        await ReadWorkingSetAsync();
        await WithPatienceAsync("idle after the loads", IdleAsync);
        await AddNodeAsync("a fourth node, idle");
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
        await AddNodeBesideWritersAsync();
    }

    private Task StepAsync(string name, Func<CancellationToken, Task> step) => WithPatienceAsync(
        name, async token => figures.Add($"{name}, s", await BulkFigures.SecondsAsync(() => step(token))));

    private async Task WithPatienceAsync(string name, Func<CancellationToken, Task> step)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(options.Patience));
        try
        {
            await step(patience.Token);
        }
        catch (OperationCanceledException) when (patience.IsCancellationRequested)
        {
            figures.Add($"{name}: unfinished after, s", options.Patience);
        }
    }

    /// <summary>Compactions continue after a load, and would be counted in the next steps.</summary>
    private async Task IdleAsync(CancellationToken cancellation)
    {
        for (double before = -1, now; (now = CpuSeconds()) - before > 1; before = now)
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
        await Generator(Workload.Gets(1)).WaitForRecoveryAsync(
            Clients, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));
    }

    private double Megabytes(int node) => new DirectoryInfo(_cluster.Folder(node))
        .EnumerateFiles("*", SearchOption.AllDirectories)
        .Where(file => file.Exists && file.Directory!.Name != "store.scrub") // hard links
        .Sum(file => file.Length) / (double)(1 << 20);

    private double CpuSeconds() => _cluster.Servers.Sum(node => node.CpuSeconds);

    private Task CountAsync(CancellationToken cancellation) =>
        CountPrefixAsync(SizeData.Prefix, data.Keys, cancellation);

    private Task WarmCountAsync(string name, string prefix, int written) => WithPatienceAsync(
        name, token => figures.AddWarmAsync($"{name}, ms", options, _ => CountPrefixAsync(prefix, written, token)));

    private async Task CountPrefixAsync(string prefix, int written, CancellationToken cancellation)
    {
        var count = await system.CountAsync(prefix, cancellation);
        if (count != written)
            throw new BenchException($"{count} keys with the prefix {prefix} were counted, and {written} written");
    }

    private async Task RandomLoadsAsync()
    {
        var gets = await LoadAsync("random gets (first touches)", Workload.Gets(data.Keys));
        var expectedDistinctKeys = data.Keys * (1 - Math.Exp(-gets / (double)data.Keys));
        figures.Add("random gets: expected share of first touches, %", 100 * expectedDistinctKeys / gets);
        await LoadAsync("random puts", _puts);
        figures.Add("after the random loads: resident, MB", _cluster.Servers.Max(node => node.MemoryMegabytes));
        figures.Add("after the random loads: private, MB", _cluster.Servers.Max(node => node.PrivateMegabytes));
    }

    private async Task ReadWorkingSetAsync()
    {
        var gets = Workload.Gets(Math.Clamp(data.Keys / 100, 1, MaxWorkingSet));
        var left = WarmingGets * gets.Keys;
        await Generator(gets).ClosedWhileAsync(Clients, _ => Interlocked.Decrement(ref left) >= 0);
        await LoadAsync($"gets of a working set ({gets.Keys:N0} keys)", gets);
    }

    /// <returns>The number of successful operations in all rounds.</returns>
    private async Task<long> LoadAsync(string name, Workload workload)
    {
        var generator = Generator(workload);
        var operations = 0L;
        for (var round = 0; round < options.Rounds; round++)
        {
            var result = await generator.ClosedAsync(Clients, TimeSpan.FromSeconds(options.Seconds));
            AddRate(name, result);
            operations += result.Latencies.Count;
        }
        return operations;
    }

    private void AddRate(string name, LoadResult result)
    {
        figures.Add($"{name} a second", result.Rate);
        if (result.Errors > 0) figures.Add($"{name} that failed", result.Errors);
    }

    /// <summary>Adds a node. The processor times show how much of the wait is due to shared processors.</summary>
    private async Task AddNodeAsync(string name)
    {
        var nodesBefore = CpuSeconds();
        var generatorBefore = Environment.CpuUsage.TotalTime;
        await StepAsync($"{name}: until it votes", system.AddNodeAsync);
        figures.Add($"{name}: processor time of all nodes, s", CpuSeconds() - nodesBefore);
        var generatorTime = Environment.CpuUsage.TotalTime - generatorBefore;
        figures.Add($"{name}: processor time of the generator, s", generatorTime.TotalSeconds);
        figures.Add($"{name}: its folder, MB", Megabytes(node: 3));
        figures.Add($"{name}: its most memory, MB", _cluster.Servers.Last().PeakMegabytes);
    }

    private async Task AddNodeBesideWritersAsync()
    {
        // The nodes have just restarted, so they get the same load of puts that preceded the idle case.
        var generator = Generator(_puts);
        await generator.ClosedAsync(Clients, options.Rounds * TimeSpan.FromSeconds(options.Seconds));
        await WithPatienceAsync("idle before the writers", IdleAsync);

        var before = CpuSeconds();
        var alone = await generator.ClosedAsync(Writers, WritersAlone);
        var microseconds = 1e6 * (CpuSeconds() - before);
        AddRate($"{Writers} writers alone: puts", alone);
        figures.Add($"{Writers} writers alone: processor time of a put, us", microseconds / alone.Latencies.Count);

        var name = $"a fourth node, {Writers} writers";
        var adding = AddNodeAsync(name);
        var beside = await generator.ClosedWhileAsync(Writers, _ => !adding.IsCompleted);
        await adding;
        AddRate($"{name}: puts", beside);
    }

    private Generator Generator(Workload workload) => new(new(_cluster.Nodes, _cluster.Protocol), workload);
}
