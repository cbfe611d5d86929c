using OrleansKv.Consensus;
using OrleansKv.Hosting.Network;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <summary>When the nodes of a cluster begin to use what is new.</summary>
/// <remarks>docs/internals/protocol.md, R59.</remarks>
public sealed class FeatureLevelTests
{
    [Fact]
    public async Task The_level_is_raised_once_all_nodes_run_a_program_that_knows_it()
    {
        NodeId? old = NodeId.Parse("C");
        await using var cluster = new HostCluster(FeatureLevel.First, "A", "B", "C")
        {
            Wire = (peer, real) =>
                new AnnouncedLevel(real, () => peer == old ? FeatureLevel.First : FeatureLevel.Latest),
        };
        foreach (var name in new[] { "A", "B", "C" }) await cluster.StartAsync(name);
        await cluster.ReadyAsync("A", "B", "C");
        // C itself sees two nodes that know the next level, so it shows when the others have decided as well.
        await Poll.UntilAsync("C has raised it", () => cluster.Disks["C"].Level == FeatureLevel.Latest);
        await cluster.SetAsync("A", "k", "old");
        Assert.Equal(FeatureLevel.First, cluster.Disks["A"].Level);
        await Poll.UntilAsync("A has stored it", () => cluster.Disks["A"].Read(Key.From("k"))?.Entry is not null);
        Assert.Equal(1, cluster.Disks["A"].Read(Key.From("k"))!.Entry!.Level);

        old = null;
        foreach (var name in new[] { "A", "B", "C" }) await cluster.StopAsync(name);
        foreach (var name in new[] { "A", "B", "C" }) await cluster.StartAsync(name);
        await Poll.UntilAsync(
            "all have raised it", () => cluster.Disks.Values.All(disk => disk.Level == FeatureLevel.Latest));
        await cluster.ReadyAsync("A", "B", "C");
        await cluster.SetAsync("B", "k", "new");
        await Poll.UntilAsync("B has the times", () => cluster.Disks["B"].Read(Key.From("k"))?.Entry?.Level == 2);
        Assert.Equal("new", await cluster.GetAsync("C", "k"));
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
