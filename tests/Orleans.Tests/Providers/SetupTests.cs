using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Storage;

namespace OrleansKv.Providers.Tests;

/// <remarks>docs/orleans-apps.md, Warnings at the start.</remarks>
public sealed class SetupTests(StoreCluster cluster) : ProviderTest(cluster)
{
    [Fact]
    public async Task Providers_in_memory_that_win_are_named_in_the_log_and_in_the_store_while_the_silo_runs()
    {
        var silo = await StartSiloAsync(s => s
            .AddMemoryGrainStorage("PubSubStore").AddOrleansKvStreams("events")
            .AddOrleansKvGrainStorageAsDefault().AddMemoryGrainStorageAsDefault()
            .UseOrleansKvReminderService().UseInMemoryReminderService());
        string[] expected =
        [
            "The grain storage 'Default' is MemoryGrainStorage, not OrleansKv",
            "The grain storage 'PubSubStore' is MemoryGrainStorage, not OrleansKv",
            "The reminder table is InMemoryReminderTable, not OrleansKv",
        ];
        Assert.Equal(expected, Log.Lines.Select(line => line["Warning: ".Length..].Split('.')[0]).Order());
        await Poll.UntilAsync("they are stored", async () => (await WarningsAsync()).Count == 3);
        Assert.Equal(expected, (await WarningsAsync()).Select(notice => notice.Problem.Split('.')[0]).Order());
        await silo.StopAsync().Soon();
        await Poll.UntilAsync("they are gone", async () => await WarningsAsync() is []);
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
    public async Task Silos_with_localhost_clustering_find_each_other_and_the_doctor_names_the_cause()
    {
        for (var i = 0; i < 2; i++)
            await StartSiloAsync(
                s => s.UseOrleansKvReminderService().UseLocalhostClustering(FreePorts.Next(), FreePorts.Next()));
        await UntilLoggedAsync("shares its data with silos with the same ClusterId that are not its members");
        Assert.Contains(
            $"2 silos of {Service}: The clustering provider is SystemTargetBasedMembershipTable, not OrleansKv.",
            await DoctorAsync());
    }

    [Fact, Tier(2)]
    public async Task A_second_ClusterId_is_reported_until_the_first_cluster_has_stopped()
    {
        var blue = await StartClusterAsync("blue");
        await StartClusterAsync("green");
        await UntilLoggedAsync("The cluster 'green' shares its data with the cluster 'blue'.");
        await Poll.UntilAsync("it is stored", async () => await WarningsAsync() is [_, ..]);
        await blue.StopAsync().Soon();
        await Poll.UntilAsync("it is over", async () => await WarningsAsync() is []);

        Task<IHost> StartClusterAsync(string id) =>
            StartSiloAsync(s => s.UseOrleansKvReminderService().Configure<ClusterOptions>(o => o.ClusterId = id));
    }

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
