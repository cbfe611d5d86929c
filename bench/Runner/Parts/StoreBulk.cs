using System.Globalization;
using OrleansKv.Runner.Systems;
using static OrleansKv.Runner.Parts.BulkFigures;

namespace OrleansKv.Runner.Parts;

/// <summary>One turn of this store in <see cref="BulkPart"/>. Its nodes start as under 'kv up'.</summary>
internal sealed class StoreBulk(Options options, BulkKeys keys, BulkFigures figures)
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly string _backup = keys.PathOf("backup");

    /// <summary>Begins with an import, and ends with both kinds of restore.</summary>
    public async Task ImportedAsync()
    {
        using var cluster = new StoreCluster(options) { IsProfiled = false };
        await cluster.StartAsync();
        var import = $"import '{keys.WriteLines()}'";
        figures.Add(Import, (await cluster.KvAsync(import)).Seconds);
        await ReadAsync(cluster);
        // Puts on code that is not optimized yet would make the commands look cheap.
        await PutsOf(cluster).ClosedAsync(Comparison.Clients, TimeSpan.FromSeconds(options.WarmSeconds / 3.0));
        await figures.AddClientsAsync(
            cluster, options, () => cluster.KvAsync($"backup --force '{keys.PathOf("again")}'"));
        await CompareWithPutsAsync(cluster, "an overwritten key", import);
        await CompareWithPutsAsync(cluster, "a deleted key", $"del --prefix {BulkKeys.Prefix} --yes");
        await CompareWithPutsAsync(cluster, "a restored key", $"restore --prefix {BulkKeys.Prefix} '{_backup}'");
        using (var cleared = await Http.PostAsync(Address(cluster, 0, "/clear"), null))
            cleared.EnsureSuccessStatusCode();
        figures.Add("restore into a running cluster, s", (await cluster.KvAsync($"restore '{_backup}'")).Seconds);
        cluster.Stop();
        await RestoreAsync(cluster, _backup);
        await CountAsync(cluster);
    }

    private static Uri Address(Cluster cluster, int request, string target) =>
        new($"http://{cluster.Nodes[request % cluster.Nodes.Count]}{target}");

    private async Task ReadAsync(StoreCluster cluster)
    {
        await figures.AddWarmAsync(WarmRange, options, i => Http.GetByteArrayAsync(Address(
            cluster, i, $"/_/keys?values=true&limit=1000&from={BulkKeys.KeyOf(i * 1000 % keys.Count)}")));
        figures.Add(FirstCount, await SecondsAsync(() => CountAsync(cluster)));
        await figures.AddWarmAsync(WarmCount, options, _ => CountAsync(cluster));
        File.Delete(keys.PathOf("export"));
        var export = await cluster.KvAsync($"export '{keys.PathOf("export")}'");
        figures.Add(Export, export.Seconds);
        var backup = await cluster.KvAsync($"backup --force '{_backup}'");
        figures.Add(Backup, backup.Seconds);
    }

    /// <summary>The processor time of the nodes for a key, and for a put just before and after.</summary>
    private async Task CompareWithPutsAsync(StoreCluster cluster, string name, string command)
    {
        var (before, began) = (await OfPutAsync(), Cpu());
        figures.Add($"{name}: all of them, s", (await cluster.KvAsync(command)).Seconds);
        var ofKey = (Cpu() - began) / keys.Count;
        figures.Add($"{name}: % of a put", 200 * ofKey / (before + await OfPutAsync()));

        double Cpu() => cluster.Servers.Sum(server => server.CpuSeconds);

        async Task<double> OfPutAsync()
        {
            var start = Cpu();
            var puts = await PutsOf(cluster).ClosedAsync(Comparison.Clients, TimeSpan.FromSeconds(options.Seconds));
            return (Cpu() - start) / puts.Latencies.Count;
        }
    }

    private async Task RestoreAsync(StoreCluster cluster, string file)
    {
        cluster.Restore = file;
        var seconds = await SecondsAsync(() => cluster.StartAsync());
        // From the first line that a node has logged to the end of the last load.
        var lines = Directory.GetFiles(cluster.Home, "*.log").SelectMany(File.ReadLines).ToArray();
        var loading = TimesOf("[144]").Max() - TimesOf("[100]").Min();
        figures.Add(Loading, loading.TotalSeconds);
        figures.Add(Restore, seconds);

        IEnumerable<DateTime> TimesOf(string id) => lines.Where(line => line.Contains(id, StringComparison.Ordinal))
            .Select(line => DateTime.Parse(line[..line.IndexOf(' ')], CultureInfo.InvariantCulture));
    }

    private async Task CountAsync(StoreCluster cluster)
    {
        var count = await cluster.CountAsync(BulkKeys.Prefix);
        if (count != keys.Count) throw new BenchException($"{count} keys were counted, and {keys.Count} written");
    }
}
