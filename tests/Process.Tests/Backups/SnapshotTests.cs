using System.Text.Json;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>docs/backup.md, One instant: 'kv backup' against real nodes, while dependent keys are written.</summary>
[Collection(BareCollection.Name)]
[Tier(2)]
public sealed class SnapshotTests(BareCluster shared, ITestOutputHelper output) : ClusterTest(output), IDisposable
{
    private readonly TempFolder _folder = new();

    private string File => _folder["backup"];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_restored_backup_has_no_effect_without_its_cause()
    {
        var cluster = await WholeAsync(shared);
        await using var writers = await DependentWriters.StartAsync(cluster.Home, cluster.Nodes);
        var before = writers.Acknowledged;
        await KvAsync(cluster, $"backup {File}");
        await writers.DisposeAsync();
        Assert.True((await DependentWriters.ReadAsync(File)).Header.IsSnapshot);

        (await cluster.A.Client.ClearAsync()).MustBe(204);
        await KvAsync(cluster, $"restore {File}");
        var lines = (await KvAsync(cluster, "export --prefix *")).Output.Split('\n')
            .Select(line => JsonElement.Parse(line));
        DependentWriters.AssertOneInstant(
            lines.ToDictionary(line => $"{line.GetProperty("key")}", line => $"{line.GetProperty("value")}"), before);
    }

    /// <summary>The node that makes the cut always has one of the snapshots.</summary>
    [LongFact]
    public async Task A_backup_begins_again_when_the_node_that_serves_it_is_killed()
    {
        var cluster = await WholeAsync(shared);
        await using var writers = await DependentWriters.StartAsync(cluster.Home, [cluster.B, cluster.C]);
        var backup = KvAsync(cluster, $"backup {File} --rate 150");
        await FirstPageAsync();
        await cluster.A.KillAsync();
        var before = writers.Acknowledged;
        await backup;
        await AssertOneInstantAsync(before);
    }

    [LongFact]
    public async Task A_cluster_whose_disks_are_full_is_backed_up_as_of_one_instant()
    {
        await using var cluster = new LocalCluster(hasSilos: false, disk: new { reserveMiB = 16, quotaMiB = 16 });
        await cluster.StartAsync();
        var (stored, value) = (0, Noise.Json(600_000));
        await Poll.UntilAsync("values are refused", async () =>
        {
            var answer = await cluster.A.Client.PutAsync($"k{stored}", value);
            if (answer.IsSuccess) stored++;
            return answer.Status == 507;
        });
        await KvAsync(cluster, $"backup {File}");
        var (header, values) = await DependentWriters.ReadAsync(File);
        Assert.True(header.IsSnapshot);
        Assert.InRange(values.Count, stored, stored + 1);
    }

    private static async Task<ProgramRun> KvAsync(LocalCluster cluster, string words)
    {
        var run = await KvCommand.RunAsync(cluster.Home, words);
        Assert.True(run.Code == 0, $"kv {words} ended with {run}");
        return run;
    }

    private Task<TimeSpan> FirstPageAsync() => Poll.UntilAsync(
        "the backup has a page",
        () => new FileInfo($"{File}.kv-part") is { Exists: true, Length: > Backups.BackupHeader.Bytes });

    private async Task AssertOneInstantAsync(int[] before)
    {
        var (header, values) = await DependentWriters.ReadAsync(File);
        Assert.True(header.IsSnapshot);
        DependentWriters.AssertOneInstant(values, before);
    }
}
