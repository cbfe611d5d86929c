using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using OrleansKv.Providers.Membership;

namespace OrleansKv.Providers.Tests;

/// <summary>What a silo removes of the other clusters of its service. Each has one silo and one grain.</summary>
[Tier(2)]
public sealed class UnusedClusterTests(StoreCluster cluster) : ProviderTest(cluster)
{
    private const string Everything = "directory members members/";

    private static readonly TimeSpan Month = TimeSpan.FromDays(30);

    [Fact]
    public async Task Only_the_keys_of_silos_that_are_gone_are_removed()
    {
        using var hung = new TcpListener(IPAddress.Loopback, FreePorts.Next());
        hung.Start();
        await AddAsync("stopped/long ago", SiloStatus.Dead, Month);
        await AddAsync("stopped", SiloStatus.Dead, TimeSpan.Zero);
        await AddAsync("crashed", SiloStatus.Active, Month);
        await AddAsync("silent", SiloStatus.Active, TimeSpan.FromDays(6));
        await AddAsync("hung", SiloStatus.Active, Month, ((IPEndPoint)hung.LocalEndpoint).Port);
        var hidden = await AddAsync("firewalled", SiloStatus.Active, Month);
        await Store().SetAsync(ProviderKeys.Lease("cluster/firewalled/", hidden), Value.FromText(""), null, default);
        await AddAsync("blue", SiloStatus.Dead, Month);
        await RegisterAsync("elsewhere", Silo(1));
        await AddAsync("moved", SiloStatus.Dead, Month);
        await RegisterAsync("moved", Silo(1, generation: 8), "live");
        foreach (var own in new[] { "cluster/own", "cluster/own/members", "state/account/one/balance" })
            await Store().SetAsync(own, Value.FromText("text"), null, default);

        await CleanAsync().Soon();

        Assert.Equal("members", await LeftAsync("stopped/long ago"));
        Assert.Equal("members members/", await LeftAsync("stopped"));
        Assert.Equal("members", await LeftAsync("crashed"));
        foreach (var spared in new[] { "silent", "hung", "blue" }) Assert.Equal(Everything, await LeftAsync(spared));
        Assert.Equal("directory leases members members/", await LeftAsync("firewalled"));
        // These two have their membership in another provider.
        Assert.Equal("directory", await LeftAsync("elsewhere"));
        Assert.EndsWith("/live", Assert.Single(await KeysAsync("cluster/moved/directory/")).Key);
        Assert.Equal(3, (await KeysAsync("cluster/own")).Count + (await KeysAsync("state/")).Count);
        var emptied = await new ApplicationMembershipTable(Store("crashed")).ReadAll();
        Assert.Equal((0, 3), (emptied.Members.Count, emptied.Version.Version));
    }

    /// <param name="generation">The dead silo has 7; a lower one comes from a clock that is behind.</param>
    [Theory]
    [InlineData(7)]
    [InlineData(6)]
    public async Task A_cluster_that_starts_again_during_the_cleanup_keeps_its_new_row_and_entries(int generation)
    {
        await AddAsync("green", SiloStatus.Dead, Month);
        SiloAddress? started = null;
        Cluster.Fault = async (context, next) =>
        {
            if (context.Request.Path.Value!.Contains("sweeps", StringComparison.Ordinal))
            {
                Cluster.Fault = null;
                started = await AddAsync("green", SiloStatus.Active, TimeSpan.Zero, port: null, "new", generation);
            }
            await next();
        };
        await CleanAsync().Soon();
        var table = await new ApplicationMembershipTable(Store("green")).ReadAll();
        Assert.Equal(started, Assert.Single(table.Members).Item1.SiloAddress);
        Assert.EndsWith("/new", Assert.Single(await KeysAsync("cluster/green/directory/")).Key);
    }

    [Fact]
    public async Task A_running_silo_cleans_up_by_itself()
    {
        await AddAsync("green", SiloStatus.Dead, Month);
        await StartSiloAsync();
        await Poll.UntilAsync("only the table is left", async () => await LeftAsync("green") == "members");
    }

    private Task CleanAsync() =>
        new UnusedClusters(Store(), Options.Create(new ClusterMembershipOptions()), NullLogger<UnusedClusters>.Instance)
            .CleanAsync(CancellationToken.None);

    private async Task<SiloAddress> AddAsync(
        string id, SiloStatus status, TimeSpan age, int? port = null, string grain = "one", int generation = 7)
    {
        var table = new ApplicationMembershipTable(Store(id));
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, port ?? FreePorts.Next(), generation),
            Status = status,
            SiloName = "silo",
            HostName = "host",
            StartTime = DateTime.UtcNow - age,
            IAmAliveTime = DateTime.UtcNow - age,
        };
        await MembershipTests.WriteAsync(table, entry);
        await table.UpdateIAmAlive(entry);
        await RegisterAsync(id, entry.SiloAddress, grain, (await table.ReadAll()).Version.Version);
        return entry.SiloAddress;
    }

    private Task<GrainAddress?> RegisterAsync(string id, SiloAddress silo, string grain = "one", int version = 0) =>
        DirectoryTests.Open(Store(id)).Register(new()
        {
            GrainId = Grain(grain),
            SiloAddress = silo,
            ActivationId = ActivationId.NewId(),
            MembershipVersion = new(version),
        });

    /// <returns>The kinds of keys that the cluster has; "members/" is a heartbeat.</returns>
    private async Task<string> LeftAsync(string id)
    {
        var prefix = ProviderKeys.Cluster(id);
        var keys = (await KeysAsync(prefix)).Select(entry => entry.Key[prefix.Length..].Split('/'));
        return string.Join(' ', keys.Select(parts => parts is ["members", _] ? "members/" : parts[0]).Distinct());
    }
}
