using OrleansKv.Consensus;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <summary>When the nodes of a cluster begin to use what is new.</summary>
/// <remarks>docs/internals/protocol/versions.md, R59.</remarks>
public sealed class FeatureLevelTests
{
    [Fact]
    public async Task The_level_is_raised_once_all_nodes_run_a_program_that_knows_it()
    {
        // Each node sees an older peer. One that saw none would raise its level, and its requests would raise theirs.
        var older = FeatureLevel.First;
        string[] names = ["A", "B", "C"];
        await using var cluster = new HostCluster(older, names)
        {
            Wire = (peer, real) => new AnnouncedLevel(real, () => $"{peer}" == "A" ? FeatureLevel.Latest : older),
        };
        foreach (var level in new[] { FeatureLevel.First, FeatureLevel.Times, FeatureLevel.Latest })
        {
            older = level;
            foreach (var name in names) await cluster.StartAsync(name);
            await cluster.ReadyAsync(names);
            await Poll.UntilAsync("all have raised it", () => cluster.Disks.Values.All(disk => disk.Level >= level));
            var key = Key.From($"k{level}");
            await cluster.SetAsync("B", key.Text, "v");
            await Poll.UntilAsync("B has stored it", () => cluster.Disks["B"].Read(key)?.Entry?.Value is not null);

            Assert.Equal(Math.Min(level, FeatureLevel.Times), cluster.Disks["B"].Read(key)!.Entry!.Level);
            Assert.All(cluster.Disks.Values, disk => Assert.Equal(level, disk.Level));
            Assert.Equal("v", await cluster.GetAsync("C", "k1"));
            foreach (var name in names) await cluster.StopAsync(name);
        }
    }

    [Fact]
    public async Task Nothing_is_exchanged_with_an_older_program_after_that()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        using var http = new HttpClient { BaseAddress = new($"http://{cluster.PeerAddress("A")}") };
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerServer.StreamPath);
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.Add(new(PeerServer.Protocol));
        using var answer = await http.SendAsync(request).Soon();
        Assert.Equal(System.Net.HttpStatusCode.Conflict, answer.StatusCode);
    }

    [Fact]
    public void The_level_of_a_disk_survives_a_restart_and_programs_without_levels_refuse_it()
    {
        using var folder = new TempFolder();
        using (var store = RocksStore.Open(folder.Path, Samples.A))
        {
            Assert.Equal(FeatureLevel.First, store.Level);
            store.Commit(new() { Level = FeatureLevel.Latest });
        }
        using (var store = RocksStore.Open(folder.Path, Samples.A)) Assert.Equal(FeatureLevel.Latest, store.Level);

        using var database = new RocksDatabase(folder.Path, folder.Database, Samples.Tiny, readOnly: true);
        using var rows = database.Meta.Rows();
        for (rows.SeekToFirst(); !rows.Key.SequenceEqual("level"u8); rows.Next())
        {
            // The next row.
        }
        var bytes = rows.Value.ToArray();
        var refusal = Assert.Throws<StoreException>(() => RecordEnvelope.Open(bytes)); // what they do with every row
        Assert.Contains("start the program version that wrote it", refusal.Message, StringComparison.Ordinal);
    }
}
