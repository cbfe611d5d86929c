using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Real nodes whose files are deleted, as by "find -name '*.log' -delete", or truncated.</summary>
[Tier(2)]
public sealed class CleanupTests(ITestOutputHelper output) : ClusterTest(output)
{
    [UnixFact]
    public async Task Deleted_logs_cost_no_write_and_an_emptied_folder_stops_its_node()
    {
        var cluster = NewCluster(hasSilos: false);
        await StartAsync();
        (await cluster.A.Client.PutAsync("before", "1")).MustBe(201);
        DeleteLogs();
        (await cluster.A.Client.PutAsync("meanwhile", "1")).MustBe(201);
        await Poll.UntilAsync("all nodes replace their logs", () => cluster.Nodes.All(
            node => node.Log.Contains("has been replaced without a loss", StringComparison.Ordinal)));
        await cluster.KillAsync();

        await StartAsync();
        (await cluster.A.Client.PutAsync("last", "1")).MustBe(201);
        await Task.WhenAll(cluster.Nodes.Select(node => node.TerminateAsync()));
        DeleteLogs();
        await StartAsync();
        foreach (var key in new[] { "before", "meanwhile", "last" })
            (await cluster.B.Client.ReadAsync(key)).MustBe(200);

        Directory.Move(cluster.C.Data, cluster.C.Data + ".away");
        Directory.CreateDirectory(cluster.C.Data);
        await Poll.UntilAsync("C stops, and says why", () => !cluster.C.IsRunning
            && cluster.C.Process.Errors.Any(line => line.Contains("moved away or deleted", StringComparison.Ordinal)));

        Task StartAsync()
        {
            foreach (var node in cluster.Nodes) node.Start();
            return cluster.ReadyAsync();
        }

        void DeleteLogs()
        {
            foreach (var pattern in new[] { "*.log", "*.wal" })
                Array.ForEach(Directory.GetFiles(cluster.Home, pattern, SearchOption.AllDirectories), File.Delete);
        }
    }

    [UnixFact]
    public async Task A_single_node_that_is_killed_after_its_log_was_truncated_loses_no_write()
    {
        const int Keys = 60;
        await using var cluster = new LocalCluster(timing: PatientCluster.Timing, hasSilos: false, names: "A");
        var node = cluster.A;
        await node.StartAndServeAsync();
        for (var i = 0; i < Keys; i++)
        {
            if (i == Keys - 10)
            {
                var path = Directory.GetFiles(Path.Combine(node.Data, "store"), "*.wal").Min()!;
                await using var log = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
                Assert.True(log.Length > 4096);
                log.SetLength(4096);
            }
            (await node.Client.PutAsync($"key-{i}", "1")).MustBe(201);
        }
        await node.KillAsync();

        await node.StartAndServeAsync();
        for (var i = 0; i < Keys; i++) (await node.Client.ReadAsync($"key-{i}")).MustBe(200);
    }
}
