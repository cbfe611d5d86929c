using OrleansKv.Consensus;
using Xunit.Abstractions;

namespace OrleansKv.Processes;

/// <summary>Upgrades of the released commits by kv, their backups, and the clients of 1.0 with today's nodes.</summary>
/// <remarks>docs/upgrading.md; docs/internals/protocol/versions.md, R59.</remarks>
[Collection(WholeMachineCollection.Name)]
[Trait("Part", "upgrades")]
public sealed class UpgradeTests(ITestOutputHelper output)
{
    /// <summary>Enough for a conversion that can be watched.</summary>
    private const int ManyKeys = 10_000;

    private static readonly ReleasedProgram Today = ReleasedProgram.Today;

    [Theory, Tier(3), MemberData(nameof(ReleasedProgram.Commits), MemberType = typeof(ReleasedProgram))]
    public async Task Kv_upgrades_a_release_whose_data_and_backups_stay_readable(string commit)
    {
        var released = await ReleasedProgram.BuildAsync(commit);
        await using var cluster = new LocalCluster();
        var home = cluster.Home;
        try
        {
            await released.KvAsync(home, "up --detach");
            await UseAsync(released, home, cluster.Nodes.Select(node => node.Http));
            await released.KvAsync(home, $"backup {home}/old.backup");
            Assert.Contains("No node was restarted", (await Today.TryKvAsync(home, "restart --rolling")).Error);
            await Today.KvAsync(home, "restart");
            Assert.Equal("over-orleans", await Today.KvAsync(home, "get used"));
            Assert.Contains($"feature level {FeatureLevel.Latest}", await Today.KvAsync(home, "status"));
            await UseAsync(Today, home, cluster.Nodes.Select(node => node.Http));
            await Today.KvAsync(home, "clear --yes");
            await Today.KvAsync(home, $"restore {home}/old.backup");
            Assert.Equal("over-orleans", await Today.KvAsync(home, "get used"));
            if (commit != ReleasedProgram.Release10) return;

            await UseAsync(released, home, cluster.Nodes.Select(node => node.Http));
            await released.KvAsync(home, "clear --yes");
            await released.KvAsync(home, $"restore {home}/old.backup");
            Assert.Equal("over-orleans", await released.KvAsync(home, "get used"));
        }
        finally
        {
            await Today.TryKvAsync(home, "server kill all");
        }
    }

    [LongFact]
    public async Task The_first_release_is_converted_visibly_and_refuses_the_new_store()
    {
        var first = await ReleasedProgram.BuildAsync(ReleasedProgram.Sqlite);
        using var folder = new TempFolder();
        var (home, port) = (folder.Path, FreePorts.NextCluster());
        var addresses = Enumerable.Range(port, 3).Select(number => $"127.0.0.1:{number}").ToArray();
        try
        {
            await first.KvAsync(home, $"up --detach --ports {port}");
            var lines = Enumerable.Range(0, ManyKeys).Select(i => $$"""{"key":"many/{{i}}","value":{{i}}}""");
            await first.KvAsync(home, "import -", string.Join('\n', lines));
            await first.OverOrleansAsync(home, "set _/mine kept");
            Assert.Contains("No node was restarted", (await Today.TryKvAsync(home, "restart --rolling")).Error);
            await first.KvAsync(home, "server kill all");

            var up = await Today.TryKvAsync(home, "up --detach");
            Assert.True(up.Code == 0, $"{up}");
            output.WriteLine(up.Error);
            Assert.Matches("is converting, [0-9]+ %", up.Error);
            Assert.Matches(
                "(?s)A converts its store.*A is converting, 40 %.*A converted its store in",
                await File.ReadAllTextAsync(folder["A.log"]));
            Assert.Equal(ManyKeys, (await Today.KvAsync(home, "keys many/")).Split('\n').Length);
            await UseAsync(Today, home, addresses);
            Assert.Contains("\"mode\": \"orleans\"", await Today.KvAsync(home, "status --json"));
            await UseOldKeyAsync(home);

            await Today.KvAsync(home, "down");
            var back = await first.TryKvAsync(home, "up --detach");
            Assert.Contains("A cannot start: store.db has format version 3", back.Error);
            await Today.KvAsync(home, "up --detach --standalone");
            Assert.Contains("\"mode\": \"standalone\"", await Today.KvAsync(home, "status --json"));
            Assert.Equal("7", await Today.KvAsync(home, "get many/7"));
        }
        finally
        {
            await Today.TryKvAsync(home, "server kill all");
        }
    }

    /// <summary>With kv, over HTTP and over Orleans.</summary>
    private static async Task UseAsync(ReleasedProgram clients, string home, IEnumerable<string> addresses)
    {
        await clients.KvAsync(home, "set used by-kv --ttl 600");
        Assert.Matches("[1-9]", await clients.KvAsync(home, "ttl used"));
        await clients.TourAsync(addresses);
        Assert.Equal("by-kv", await clients.OverOrleansAsync(home, "get used"));
        await clients.OverOrleansAsync(home, "--by-key set used over-orleans");
        Assert.Equal("over-orleans", await clients.KvAsync(home, "get used"));
    }

    /// <summary>The first release let Orleans clients write keys that begin with "_/".</summary>
    private static async Task UseOldKeyAsync(string home)
    {
        Assert.Equal("kept", await Today.KvAsync(home, "get _/mine"));
        Assert.Equal("kept", await Today.OverOrleansAsync(home, "get _/mine"));
        Assert.Equal("kept", await Today.OverOrleansAsync(home, "--by-key get _/mine"));
        Assert.Equal("_/mine", await Today.KvAsync(home, "keys _/"));
        Assert.NotEqual(0, (await Today.TryKvAsync(home, "set _/mine other")).Code);
        await Today.KvAsync(home, $"backup {home}/backup");
        await Today.KvAsync(home, "del _/mine");
        Assert.Equal("", await Today.KvAsync(home, "keys _/"));
        await Today.KvAsync(home, "clear --yes");
        await Today.KvAsync(home, $"restore {home}/backup");
        Assert.Equal("kept", await Today.KvAsync(home, "get _/mine"));
    }
}
