using OrleansKv.Runner.Report;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>What takes longer in a large store. The systems run one after the other, once, on the same data.</summary>
internal static class SizePart
{
    /// <summary>By default etcd refuses to grow beyond it.</summary>
    private const long EtcdQuota = 2L << 30;

    public static async Task RunAsync(Options options)
    {
        var many = (int)options.ManyKeys;
        Dictionary<string, SizeData> sets = new()
        {
            ["small"] = new(many, 300),
            ["large"] = new(10 * many, 300),
            ["json"] = new(many / 5, 20_000),
        };
        if (options.Sets.FirstOrDefault(name => !sets.ContainsKey(name)) is { } unknown)
            throw new BenchException($"--sets takes {string.Join(',', sets.Keys)}, not '{unknown}'");
        foreach (var name in options.Sets) await RunAsync(options, sets[name]);
    }

    private static async Task RunAsync(Options options, SizeData data)
    {
        var files = Directory.CreateDirectory(Path.Combine(options.Home, "size")).FullName;
        var seed = Path.Combine(options.Home, $"size-{data.Keys}-{data.ValueBytes}.seed");
        if (!File.Exists(seed)) await data.WriteSeedAsync(seed);
        var columns = new OrderedDictionary<string, BulkFigures>();
        if (options.Systems.Contains(Clusters.Store))
            await TakeAsync("store", Store(options));
        foreach (var (name, root) in Clusters.BaselineNames(options).Zip(options.Baselines))
            await TakeAsync(name, Store(options with { Root = root }));
        if (options.Systems.Contains(Clusters.Etcd) && (long)data.Keys * data.ValueBytes < EtcdQuota / 2)
            await TakeAsync("etcd", new EtcdSize(options, (EtcdCluster)Clusters.Make(Clusters.Etcd, options)));
        Directory.Delete(files, recursive: true);
        var rows = columns.Values.SelectMany(column => column.Names).Distinct()
            .Select(name => columns.Values.Select(column => Texts.Number(column.Median(name))).Prepend(name).ToArray());
        Console.WriteLine($"\n{Table.Of([$"{data}", .. columns.Keys], [.. rows])}");

        StoreSize Store(Options of) => new(new(of) { IsProfiled = false, CacheMiB = 2048 }, seed);

        async Task TakeAsync(string name, ISizedSystem system)
        {
            Console.WriteLine($"{data}: {name}");
            using (system.Cluster) await new SizeTurn(options, data, system, columns[name] = new(), files).RunAsync();
            foreach (var folder in Directory.GetDirectories(system.Cluster.Home)) Directory.Delete(folder, true);
        }
    }
}
