using System.Text.Json;

namespace OrleansKv.Processes;

[Tier(2)]
public sealed class AutomaticBackupTests
{
    [Fact]
    public async Task Without_the_first_node_a_backup_is_made_that_undoes_the_delete_of_a_folder()
    {
        await using var cluster = new OwnCluster();
        var folder = Path.Combine(cluster.Home, "backups");
        var nodes = "ABC".ToDictionary(name => name, name => new { cluster[name].Http, cluster[name].Peer });
        await ConfigureAsync(new { folder, intervalSeconds = 2, keep = 1000 });
        await cluster.OkAsync("up --detach");
        await cluster.OkAsync("server kill A");
        await cluster.OkAsync("mset d/1 one d/2 two e three");
        await Poll.UntilAsync("the keys are saved", () => cluster.Log.Contains("verified a backup of 3 keys"));
        var newest = Directory.GetFiles(folder, "*.backup").Max();
        Assert.Equal("deleted 2 keys", await cluster.OkAsync("del --prefix d/ --yes"));
        Assert.Equal("created  d/1\ncreated  d/2", await cluster.OkAsync($"restore {newest} --prefix d/"));

        await cluster.OkAsync("down");
        await ConfigureAsync(new { folder = "" });
        await cluster.OkAsync("up --detach");
        await Poll.UntilAsync("A knows of the backups", async () => await LastAtAsync('A') is not null);
        var before = await LastAtAsync('B');
        await cluster.OkAsync($"backup {folder}/mine --server C");
        await Poll.UntilAsync("A knows of one by hand", async () => await LastAtAsync('A') > before);
        Assert.Contains("A backup of 3 keys of the store was completed", cluster.Log);
        Assert.Contains("last backup: 2", await cluster.OkAsync("status"));
        Assert.Contains("orleanskv_backup_age_seconds", (await cluster['A'].Client.GetAsync("/_/metrics")).Body);

        Task ConfigureAsync(object backup) => File.WriteAllTextAsync(cluster.File, JsonSerializer.Serialize(
            new { nodes, backup, disk = new { reserveMiB = 16 } }, JsonSerializerOptions.Web));

        async Task<DateTimeOffset?> LastAtAsync(char node) => (await StatusAsync(node)).Backup!.Last;

        async Task<ClusterStatus> StatusAsync(char node) => JsonSerializer.Deserialize(
            (await cluster[node].Client.GetAsync("/_/cluster")).Body, StatusJson.Default.ClusterStatus)!;
    }
}
