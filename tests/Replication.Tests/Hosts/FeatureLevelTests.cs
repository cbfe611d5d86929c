using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using OrleansKv.Consensus;
using OrleansKv.Hosting.Network;
using OrleansKv.Storage;
using OrleansKv.TestKit.Stores;

namespace OrleansKv.Replication.Hosts;

/// <summary>Feature levels on real streams and disks. The simulation has the scenarios of an upgrade.</summary>
/// <remarks>docs/internals/protocol/versions.md, R59, R146 and R185.</remarks>
public sealed class FeatureLevelTests
{
    [Fact, Trait("Tier", "2")]
    public async Task Two_of_three_older_disks_serve_once_both_run_this_release()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        await cluster.SetAsync("A", "k", "v");
        foreach (var name in new[] { "A", "B", "C" }) await cluster.StopAsync(name);
        foreach (var disk in cluster.Disks.Values) disk.Level = FeatureLevel.First;

        await cluster.StartAsync("A");
        Assert.Contains("upgrade and start the other nodes", cluster["A"].Status.Problem, StringComparison.Ordinal);
        await cluster.StartAsync("B");
        await cluster.ReadyAsync("A", "B");
        Assert.Equal("v", await cluster.GetAsync("B", "k"));
        Assert.Equal(FeatureLevel.Latest, cluster.Disks["A"].Level);
    }

    /// <summary>In place of B runs a server that rejects every hello, as releases before 2.0 do.</summary>
    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_node_names_a_peer_of_an_older_release_and_keeps_the_level_of_its_disk(bool isFormed)
    {
        await using var cluster = new HostCluster("A", "B");
        if (isFormed) await cluster.FormAsync();
        foreach (var name in cluster.Hosts.Keys.ToArray()) await cluster.StopAsync(name);
        cluster.Disks["A"].Level = FeatureLevel.Oldest - 1;
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().UseUrls($"http://{cluster.PeerAddress("B")}");
        await using var older = builder.Build();
        older.Run(context =>
        {
            context.Response.StatusCode = 400;
            return Task.CompletedTask;
        });
        await older.StartAsync();

        await cluster.StartAsync("A");
        await Poll.UntilAsync("A names B", () => cluster["A"].Status.ProblemCode == ProblemCodes.OlderNodes);
        Assert.Contains("release before 2.0 on B", cluster["A"].Status.Problem, StringComparison.Ordinal);
        Assert.Equal(FeatureLevel.Oldest - 1, cluster.Disks["A"].Level);

        await older.StopAsync();
        await cluster.StartAsync("B");
        await cluster.ReadyAsync("A", "B");
        Assert.Equal(FeatureLevel.Latest, cluster.Disks["A"].Level);
    }

    [Fact]
    public async Task Nothing_is_exchanged_with_an_older_program()
    {
        await using var cluster = await HostCluster.FormedAsync("A", "B", "C");
        using var http = new HttpClient { BaseAddress = new($"http://{cluster.PeerAddress("A")}") };
        using var request = new HttpRequestMessage(HttpMethod.Get, PeerServer.StreamPath);
        request.Headers.Connection.Add("Upgrade");
        request.Headers.Upgrade.Add(new(PeerServer.Protocol));
        request.Headers.Add(PeerServer.LevelHeader, $"{FeatureLevel.Oldest - 1}");
        using var answer = await http.SendAsync(request).Soon();
        Assert.Equal(System.Net.HttpStatusCode.Conflict, answer.StatusCode);
    }

    [Fact]
    public void A_new_disk_begins_at_the_latest_level_and_programs_without_levels_refuse_it()
    {
        using var folder = new TempFolder();
        RocksStore.Open(folder.Path, Samples.A).Dispose();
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
