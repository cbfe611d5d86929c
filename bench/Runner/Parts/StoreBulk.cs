using System.Globalization;
using System.Net.Http.Json;
using System.Text.Json;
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
        var cpu = cluster.Servers.Sum(server => server.CpuSeconds);
        figures.Add(Import, (await KvAsync(cluster, $"import '{keys.WriteLines()}'")).Seconds);
        figures.Add("import: processor time of the nodes, s", cluster.Servers.Sum(server => server.CpuSeconds) - cpu);
        await ReadAsync(cluster);
        await figures.AddClientsAsync(
            cluster, options, () => KvAsync(cluster, $"backup --force '{keys.PathOf("again")}'"));
        using (var cleared = await Http.PostAsync(Address(cluster, 0, "/clear"), null))
            cleared.EnsureSuccessStatusCode();
        figures.Add("restore into a running cluster, s", (await KvAsync(cluster, $"restore '{_backup}'")).Seconds);
        cluster.Stop();
        await RestoreAsync(cluster, _backup);
        await CountAsync(cluster);
    }

    /// <summary>Begins with a restore, and notes the memory.</summary>
    public async Task RestoredAsync()
    {
        using var cluster = new StoreCluster(options) { IsProfiled = false };
        await RestoreAsync(cluster, await keys.WriteBackupAsync());
        figures.Add("most memory of a node, after the restore, MB", cluster.Servers.Max(node => node.PeakMegabytes));
        figures.Add("most memory of kv, MB", await ReadAsync(cluster));
        figures.Add("most memory of a node, at the end, MB", cluster.Servers.Max(node => node.PeakMegabytes));
    }

    private static Uri Address(Cluster cluster, int request, string target) =>
        new($"http://{cluster.Nodes[request % cluster.Nodes.Count]}{target}");

    /// <returns>The most memory that kv took, in MB.</returns>
    private async Task<double> ReadAsync(Cluster cluster)
    {
        await figures.AddRangeAsync(i => Http.GetByteArrayAsync(Address(
            cluster, i, $"/_/keys?values=true&limit=1000&from={BulkKeys.KeyOf(i * 1000 % keys.Count)}")));
        figures.Add(Count, await SecondsAsync(() => CountAsync(cluster)));
        File.Delete(keys.PathOf("export"));
        var export = await KvAsync(cluster, $"export '{keys.PathOf("export")}'");
        figures.Add(Export, export.Seconds);
        var backup = await KvAsync(cluster, $"backup --force '{_backup}'");
        figures.Add(Backup, backup.Seconds);
        return Math.Max(export.Megabytes, backup.Megabytes);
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

    private async Task CountAsync(Cluster cluster)
    {
        var count = 0L;
        for (var cursor = ""; cursor is not null;)
        {
            var page = await Http.GetFromJsonAsync<JsonElement>(
                Address(cluster, 0, $"/_/keys?prefix={BulkKeys.Prefix}&count=true&cursor={cursor}"));
            count += page.GetProperty("count").GetInt64();
            cursor = page.GetProperty("cursor").GetString();
        }
        if (count != keys.Count) throw new BenchException($"{count} keys were counted, and {keys.Count} written");
    }

    private Task<(double Seconds, double Megabytes)> KvAsync(Cluster cluster, string arguments) => Server.RunAsync(
        $"env KV_HOME='{cluster.Home}' KV_CONTEXT=local"
        + $" dotnet '{Path.Combine(options.Root, "src/Cli/bin/Release/net10.0/publish/kv.dll")}' {arguments}",
        keys.PathOf("log"));
}
