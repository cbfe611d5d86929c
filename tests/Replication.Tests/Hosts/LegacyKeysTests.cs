using OrleansKv.Consensus;
using OrleansKv.Replication.Support;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Hosts;

/// <summary>Keys that clients wrote before the prefix "_/" was reserved.</summary>
/// <remarks>docs/internals/protocol/deletion.md, System keys.</remarks>
public sealed class LegacyKeysTests
{
    private static readonly string[] Names = ["_/", "_/apps", "_/mine", "_/tokens2"];

    [Fact]
    public async Task They_are_read_listed_deleted_and_cleared_beside_system_keys_that_stay_hidden()
    {
        await using var cluster = await UpgradedAsync();
        var (a, b) = (cluster["A"], cluster["B"].Store);
        foreach (var name in new[] { "tokens", "membership/x" })
            Assert.IsType<Outcome.Committed>(await a.SystemKeys.SetAsync(name, Bench.Text("own"), default));
        async Task<string[]> ListAsync(string prefix) =>
            [.. (await b.ListAsync(new(prefix, null, 10), default)).Keys.Select(listed => listed.Key.Text)];

        Assert.IsType<ReadResult.Found>(await b.GetAsync(Key.Existing("_/mine"), Consistency.Linearizable, default));
        Assert.Equal(Names, await ListAsync(""));
        Assert.Equal(Names, await ListAsync("_/"));
        Assert.Empty(await ListAsync("_/me"));
        Assert.IsType<Outcome.Committed>(
            await a.Store.ChangeAsync(Key.Existing("_/mine"), Change.Delete(a.Ids.Next()), default));
        Assert.Equal(Names.Except(["_/mine"]), await ListAsync(""));
        Assert.IsType<Outcome.Committed>(await b.ClearAsync(0, default));
        Assert.Empty(await ListAsync(""));
        Assert.IsType<ReadResult.Found>(await a.SystemKeys.GetAsync("tokens", default));
    }

    private static async Task<HostCluster> UpgradedAsync()
    {
        var cluster = new HostCluster(FeatureLevel.First, "A", "B", "C");
        var ballot = new Ballot(1, NodeId.Parse("A"), 1, 1);
        foreach (var disk in cluster.Disks.Values)
        {
            var batch = new StoreBatch();
            foreach (var name in Names)
                batch.Rows[Key.Existing(name)] = new(ballot, ballot, new(1, 1, Bench.Text("old"), 0, 0, []));
            disk.Commit(batch);
        }
        await cluster.FormAsync();
        return cluster;
    }
}
