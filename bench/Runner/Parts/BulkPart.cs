using OrleansKv.Load;
using OrleansKv.Runner.Measuring;
using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// What touches all keys, done with the commands and default options that a user has. Each turn has a new cluster, and
/// nothing else runs meanwhile.
/// </summary>
internal static class BulkPart
{
    /// <summary>This store and etcd in alternating turns, with a tenth of the many keys.</summary>
    public static async Task CompareAsync(Options options)
    {
        var keys = new BulkKeys(options, (int)options.ManyKeys / 10);
        var (ours, theirs) = (new BulkFigures(), new BulkFigures());
        Func<Task>[] turns =
        [
            () => options.Systems.Contains(Clusters.Store)
                ? new StoreBulk(options, keys, ours).ImportedAsync()
                : Task.CompletedTask,
            () => options.Systems.Contains(Clusters.Etcd)
                ? new EtcdBulk(options, keys, theirs).RunAsync()
                : Task.CompletedTask,
        ];
        for (var round = 1; round <= options.Rounds; round++)
        {
            Console.WriteLine($"round {round} of {options.Rounds}");
            await turns[round % 2]();
            await turns[(round + 1) % 2]();
        }
        Show($"{keys.Count:N0} keys", ("store", ours), ("etcd", theirs));
    }

    private static void Show(string title, (string Name, BulkFigures Of) first, (string Name, BulkFigures Of) second)
    {
        var rows =
            from name in first.Of.Names.Union(second.Of.Names)
            let a = first.Of.Median(name)
            let b = second.Of.Median(name)
            select new[] { name, Texts.Number(a), Texts.Number(b), Texts.Number(a / b) };
        Console.WriteLine($"\n{Table.Of([title, first.Name, second.Name, "ratio"], [.. rows])}");
    }
}

/// <summary>The figures of one system, over all rounds.</summary>
internal sealed class BulkFigures
{
    public const string Import = "import, s";
    public const string WarmRange = "a warm range of 1,000 keys with values, ms";
    public const string FirstCount = "first count, s";
    public const string WarmCount = "warm count, ms";
    public const string Export = "export, s";
    public const string Backup = "backup, s";
    public const string Loading = "restore: loading the folders, s";
    public const string Restore = "restore: until three nodes serve, s";

    private const int Clients = 64;
    private const int OtherKeys = 1000;

    private readonly OrderedDictionary<string, List<double>> _all = [];

    public IEnumerable<string> Names => _all.Keys;

    public double? Median(string name) =>
        _all.TryGetValue(name, out var values) ? values.Order().ElementAt(values.Count / 2) : null;

    public void Add(string name, double value)
    {
        Console.WriteLine($"  {name,-50} {Texts.Number(value)}");
        _all.TryAdd(name, []);
        _all[name].Add(value);
    }

    public static async Task<double> SecondsAsync(Func<Task> work)
    {
        var watch = System.Diagnostics.Stopwatch.StartNew();
        await work();
        return watch.Elapsed.TotalSeconds;
    }

    public static Generator PutsOf(Cluster cluster) =>
        new(new(cluster.Nodes, cluster.Protocol), Workload.Puts(OtherKeys));

    /// <summary>Adds the median milliseconds of a read after a warm-up.</summary>
    /// <param name="read">Gets the number of the request.</param>
    public async Task AddWarmAsync(string name, Options options, Func<int, Task> read) =>
        Add(name, await WarmCalls.MedianMillisecondsAsync(options.Seconds, read));

    /// <summary>Clients write other keys: alone, during backups that follow each other, and alone again.</summary>
    public async Task AddClientsAsync(Cluster cluster, Options options, Func<Task> backUp)
    {
        var puts = PutsOf(cluster);
        var time = TimeSpan.FromSeconds(options.Seconds);
        await puts.ClosedAsync(Clients, time);
        var before = await puts.ClosedAsync(Clients, time);
        var during = puts.ClosedAsync(Clients, time);
        while (!during.IsCompleted) await backUp();
        var (loaded, after) = (await during, await puts.ClosedAsync(Clients, time));
        Add("puts during backups, % of their rate", 200 * loaded.Rate / (before.Rate + after.Rate));
        Add("longest put during backups, ms", loaded.Latencies.Max / 1000.0);
        Add("longest put after them, ms", after.Latencies.Max / 1000.0);
    }
}
