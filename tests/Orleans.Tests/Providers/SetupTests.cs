using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Storage;

namespace OrleansKv.Providers.Tests;

/// <remarks>docs/orleans-apps.md, Checks at the start.</remarks>
public sealed class SetupTests(StoreCluster cluster) : ProviderTest(cluster)
{
    [Fact]
    public async Task Providers_in_memory_that_win_fail_the_start_which_names_each_call_to_remove()
    {
        var problems = await RefusalAsync(s => s
            .AddMemoryGrainStorage("PubSubStore").AddOrleansKvStreams("events")
            .AddOrleansKvGrainStorageAsDefault().AddMemoryGrainStorageAsDefault()
            .UseOrleansKvReminderService().UseInMemoryReminderService()
            .UseLocalhostClustering(FreePorts.Next(), FreePorts.Next()));
        Assert.Collection(
            problems.Split('\n').Order(StringComparer.Ordinal),
            line => Assert.Matches("^The clustering provider is .* Remove its call of UseLocalhostClustering", line),
            line => Assert.Matches("^The grain storage 'Default' is .* AddMemoryGrainStorageAsDefault", line),
            line => Assert.Matches("^The grain storage 'PubSubStore' is .* Then call AddOrleansKvGrainStorage", line),
            line => Assert.Matches("^The reminder table is .* Remove its call of UseInMemoryReminderService", line));
    }

    [Fact]
    public async Task Providers_in_memory_that_lose_or_have_names_of_their_own_are_not_reported()
    {
        await StartSiloAsync(s => s
            .AddMemoryGrainStorageAsDefault().AddOrleansKvGrainStorageAsDefault().AddMemoryGrainStorage("cache")
            .UseInMemoryReminderService().UseOrleansKvReminderService().AddOrleansKvStreams("events"));
        Assert.Empty(Log.Lines);
    }

    [Fact]
    public async Task Another_provider_that_wins_is_only_logged()
    {
        await StartSiloAsync(s => s.AddOrleansKvGrainStorageAsDefault().Services
            .AddKeyedSingleton<IGrainStorage>("Default", new Elsewhere()));
        Assert.Contains("'Default' is Elsewhere, not OrleansKv", Assert.Single(Log.Lines));
        Assert.Empty(await WarningsAsync());
    }

    [Fact, Tier(2)]
    public async Task Silos_that_each_form_a_cluster_with_the_same_id_find_each_other_and_the_doctor_says_so()
    {
        var silos = new List<IHost>();
        for (var i = 0; i < 2; i++) silos.Add(await StartAloneAsync("blue"));
        await UntilLoggedAsync("shares its data with silos with the same ClusterId that are not its members");
        await Poll.UntilAsync("it is stored", async () => await WarningsAsync() is [_, _]);
        Assert.Contains($"2 silos of {Service}: The cluster 'blue' shares its data", await DoctorAsync());
        await silos[0].StopAsync().Soon();
        await Poll.UntilAsync("it is over", async () => await WarningsAsync() is []);
    }

    [Fact, Tier(2)]
    public async Task A_second_ClusterId_is_refused_until_the_first_cluster_has_stopped()
    {
        var blue = await StartSiloAsync(Named("blue"));
        var alone = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAloneAsync("red"));
        Assert.Contains("The cluster 'red' shares its data with the cluster 'blue'.", alone.Message);
        var refusal = await RefusalAsync(Named("green"));
        Assert.Contains("The cluster 'green' shares its data with the cluster 'blue'.", refusal);

        await blue.StopAsync().Soon();
        await StartSiloAsync(Named("green"));
    }

    [Fact, Tier(2)]
    public async Task A_silo_that_is_being_refused_does_not_keep_another_from_joining_the_running_cluster()
    {
        await StartSiloAsync(Named("blue"));
        var (store, lease) = (Store(), ProviderKeys.Lease(ProviderKeys.Cluster("green"), Silo(1)));
        await RenewAsync();
        var joining = StartSiloAsync(Named("blue"));
        await Poll.UntilAsync("the second silo has started", async () =>
        {
            await RenewAsync();
            return joining.IsCompleted;
        });
        await joining;

        Task RenewAsync() => store.SetAsync(lease, Value.FromText("starting"), null, default);
    }

    private static Action<ISiloBuilder> Named(string clusterId) =>
        silo => silo.UseOrleansKvReminderService().Configure<ClusterOptions>(o => o.ClusterId = clusterId);

    /// <summary>Starts a silo that is a cluster of its own, and keeps only its reminders in the store.</summary>
    private Task<IHost> StartAloneAsync(string clusterId) => StartAsync(builder =>
    {
        builder.Services.AddOrleansKvHttp(Connect);
        builder.UseOrleans(silo => silo.UseOrleansKvReminderService()
            .UseLocalhostClustering(FreePorts.Next(), FreePorts.Next(), null, Service, clusterId));
    });

    private async Task<string> RefusalAsync(Action<ISiloBuilder> configure) =>
        (await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartSiloAsync(configure))).Message;

    private async Task<List<SiloNotice>> WarningsAsync() =>
        [.. (await KeysAsync(SiloNotice.Warnings)).Select(entry => JsonRows.Decode<SiloNotice>(entry.Value!))];

    private sealed class Elsewhere : IGrainStorage
    {
        public Task ReadStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;

        public Task WriteStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;

        public Task ClearStateAsync<T>(string stateName, GrainId grainId, IGrainState<T> grainState) =>
            Task.CompletedTask;
    }
}
