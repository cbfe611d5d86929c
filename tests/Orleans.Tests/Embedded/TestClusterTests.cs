using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Storage;
using Orleans.TestingHost;
using OrleansKv.Client;
using OrleansKv.Embedded;

namespace OrleansKv.Providers.Tests.Embedded;

/// <summary>The store of Orleans' own test clusters.</summary>
[Tier(2)]
public sealed class TestClusterTests
{
    [Fact]
    public async Task State_outlasts_all_silos_of_an_InProcessTestCluster_and_no_folder_is_left()
    {
        var builder = new InProcessTestClusterBuilder(2).UseOrleansKv();
        builder.Options.ConfigureFileLogging = false;
        await using var cluster = builder.ConfigureSilo((_, silo) => Application.Add(silo)).Build();
        await cluster.DeployAsync().Soon();
        await Savings(cluster.Client).AddAsync(5);
        await cluster.RestartSiloAsync(cluster.Silos[0]).Soon();
        var restarted = cluster.Silos[^1].ServiceProvider;
        Assert.Equal(6, await Savings(restarted.GetRequiredService<IGrainFactory>()).AddAsync(1));

        var folder = restarted.GetRequiredService<EmbeddedNode>().DataFolder;
        Assert.True(Directory.Exists(folder));
        foreach (var silo in cluster.Silos) await cluster.KillSiloAsync(silo).Soon();
        Assert.False(Directory.Exists(folder));
        var next = (await cluster.StartAdditionalSiloAsync().Soon()).ServiceProvider;
        var state = new GrainState<Balance>(new());
        await next.GetRequiredKeyedService<IGrainStorage>("archive")
            .ReadStateAsync("balance", Savings(cluster.Client).GetGrainId(), state);
        Assert.Equal(6, state.State!.Amount);
    }

    [Fact]
    public async Task A_TestCluster_has_a_store_of_its_own_that_outlasts_the_restart_of_its_primary()
    {
        await using TestCluster cluster = Build(2), other = Build(1);
        await Task.WhenAll(cluster.DeployAsync(), other.DeployAsync()).Soon();
        var key = $"{Guid.NewGuid()}";
        await Savings(cluster.Client, key).AddAsync(5);
        await Savings(cluster.Client, key).RemindAsync();
        var primary = (InProcessSiloHandle)(await cluster.RestartSiloAsync(cluster.Primary!).Soon())!;
        Assert.Equal(5, await Savings(primary.ServiceProvider.GetRequiredService<IGrainFactory>(), key).GetAsync());
        Assert.Single(await KeysAsync(cluster, "reminders/"));
        Assert.Empty(await KeysAsync(cluster, SiloNotice.Warnings));
        Assert.Empty(await KeysAsync(other, "reminders/"));

        static TestCluster Build(short silos) =>
            new TestClusterBuilder(silos) { Options = { ServiceId = "shop", ConfigureFileLogging = false } }
                .AddSiloBuilderConfigurator<Application>().UseOrleansKv().Build();

        static ValueTask<List<KeyEntry>> KeysAsync(TestCluster cluster, string prefix) => cluster
            .GetSiloServiceProvider().GetRequiredKeyedService<IKeyValueClient>(OrleansKvEmbedding.ClientName)
            .ListAsync(prefix).ToListAsync();
    }

    [Fact]
    public async Task With_a_replica_in_each_silo_the_store_needs_a_majority_and_a_new_silo_gets_the_old_disk()
    {
        var builder = new InProcessTestClusterBuilder(3) { Options = { ConfigureFileLogging = false } };
        await using var cluster = builder.UseOrleansKvReplicas().ConfigureSilo((_, s) => Application.Add(s)).Build();
        await cluster.DeployAsync().Soon();
        var first = cluster.Silos[0].ServiceProvider;
        var store = first.GetRequiredKeyedService<IKeyValueClient>(OrleansKvEmbedding.ClientName);
        var folder = cluster.Silos[2].ServiceProvider.GetRequiredService<EmbeddedNode>().DataFolder;

        await cluster.KillSiloAsync(cluster.Silos[2]).Soon();
        Assert.False(Directory.Exists(folder));
        await store.SetAsync("k", 1);
        await cluster.KillSiloAsync(cluster.Silos[1]).Soon();
        Assert.IsType<ReadResult.Unavailable>(await store.TryGetAsync("k", new() { Deadline = new(0, 0, 1) }));

        await cluster.StartAdditionalSiloAsync().Soon();
        Assert.Equal(2, await store.IncrementAsync("k"));
    }

    [Fact]
    public async Task A_TestCluster_has_a_replica_in_each_initial_silo_and_none_in_a_further_one()
    {
        await using var cluster = new TestClusterBuilder(3) { Options = { ConfigureFileLogging = false } }
            .AddSiloBuilderConfigurator<Application>().UseOrleansKvReplicas().Build();
        await cluster.DeployAsync().Soon();
        await Savings(cluster.Client).AddAsync(5);
        await cluster.RestartSiloAsync(cluster.Silos[0]).Soon();
        var further = ((InProcessSiloHandle)await cluster.StartAdditionalSiloAsync().Soon()).ServiceProvider;

        Assert.Equal(6, await Savings(further.GetRequiredService<IGrainFactory>()).AddAsync(1));
        Assert.Equal(
            [true, true, true, false],
            cluster.Silos.Cast<InProcessSiloHandle>()
                .Select(silo => silo.ServiceProvider.GetRequiredService<EmbeddedNode>().HasReplica));
    }

    private static ISavingsGrain Savings(IGrainFactory grains, string key = "ada") =>
        grains.GetGrain<ISavingsGrain>(key);

    /// <summary>What an application shares between its program and its tests.</summary>
    private sealed class Application : ISiloConfigurator
    {
        public static void Add(ISiloBuilder silo) => silo
            .UseOrleansKv(o => o.Nodes.Add("no port")).AddOrleansKvGrainStorage("archive")
            .Configure<ReminderOptions>(o => o.MinimumReminderPeriod = TimeSpan.Zero);

        public void Configure(ISiloBuilder siloBuilder) => Add(siloBuilder);
    }
}
