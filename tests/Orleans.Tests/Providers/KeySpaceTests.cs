using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Storage;
using OrleansKv.Client;

namespace OrleansKv.Providers.Tests;

/// <remarks>docs/grain-state.md, Several storages.</remarks>
[Tier(2)]
public sealed class KeySpaceTests(StoreCluster cluster) : ProviderTest(cluster)
{
    [Fact]
    public async Task A_state_in_two_storages_is_refused_by_name_and_stays_in_the_one_without_a_key_space()
    {
        var silo = await StartWithAsync(_ => { });
        var grain = Order(silo).GetGrainId();
        await Storage().WriteStateAsync("order", grain, new GrainState<Balance>(new() { Amount = 5 }));
        var error = await Assert.ThrowsAsync<OrleansException>(() => Order(silo).ArchiveAsync());
        Assert.Matches("'order' in both .*'Default' and .*'archive'.*KeySpace", error.Message);
        await UntilLoggedAsync("Grains of the type order fail");
        await silo.StopAsync().Soon();

        silo = await StartWithAsync(o => o.KeySpace = "archive");
        await Order(silo).ArchiveAsync();
        Assert.Equal("state.archive/order/one/order", Assert.Single(await KeysAsync("state")).Key);
        var archived = silo.Services.GetRequiredKeyedService<IStoredGrains>("archive");
        Assert.Equal(5, (await archived.ListStatesAsync<Balance>(grain.Type, "order").SingleAsync()).State.Amount);
        Assert.Empty(await silo.Services.GetRequiredService<IStoredGrains>().ListAsync(grain.Type).ToListAsync());
    }

    [Fact]
    public async Task Storages_in_different_stores_do_not_clash()
    {
        var http = new OrleansKvHttpOptions { Application = $"{Service}-other" };
        Connect(http);
        var other = Own(new HttpKeyValueClient(http));
        await Order(await StartWithAsync(o => o.GetClient = (_, _) => other)).ArchiveAsync();
        Assert.Single(await other.ListAsync("state/").ToListAsync());
    }

    [Fact]
    public async Task A_caller_that_is_no_grain_may_use_both_storages_but_not_for_one_state()
    {
        var services = Unstarted(builder => builder.UseOrleans(s => s.AddOrleansKvGrainStorage("archive")));
        var archive = services.GetRequiredKeyedService<IGrainStorage>("archive");
        var state = new GrainState<Balance>(new());
        await services.GetRequiredService<IGrainStorage>().WriteStateAsync("order", Grain(), state);
        await archive.WriteStateAsync("order", Grain("two"), new GrainState<Balance>(new()));
        await Assert.ThrowsAsync<OrleansException>(() => archive.ClearStateAsync("order", Grain(), state));
        Assert.Equal(2, (await KeysAsync("state/")).Count);
    }

    [Fact]
    public async Task The_longest_key_space_leaves_room_for_the_longest_names()
    {
        var (space, name) = (new string('s', 63), new string('n', 256));
        var storage = Unstarted(builder => builder.UseOrleans(s => s.AddOrleansKvGrainStorage("former")
                .AddOrleansKvGrainStorage("archive", o => (o.KeySpace, o.FormerStorage) = (space, "former"))))
            .GetRequiredKeyedService<IGrainStorage>("archive");
        var (grain, state) = (GrainId.Create(name, name), new GrainState<Balance>());
        await Storage().WriteStateAsync(name, grain, new GrainState<Balance>(new() { Amount = 5 }));
        await storage.ReadStateAsync(name, grain, state);
        Assert.Equal(5, state.State!.Amount);
        Assert.Single(await KeysAsync($"state.{space}/"));
    }

    [Fact]
    public async Task A_key_space_that_is_no_name_fails_the_start()
    {
        var error = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync(builder =>
        {
            builder.Configuration["Orleans:GrainStorage:archive:ProviderType"] = "OrleansKv";
            builder.Configuration["Orleans:GrainStorage:archive:KeySpace"] = "a/b";
            builder.UseOrleans(silo => silo.UseOrleansKvClustering()).Services.AddOrleansKvHttp(Connect);
        }));
        Assert.Contains("KeySpace of the OrleansKv grain storage 'archive' is 'a/b'", error.Message);
    }

    private static IOrderGrain Order(IHost silo) =>
        silo.Services.GetRequiredService<IGrainFactory>().GetGrain<IOrderGrain>("one");

    private Task<IHost> StartWithAsync(Action<OrleansKvStorageOptions> archive) =>
        StartSiloAsync(silo => silo.AddOrleansKvGrainStorageAsDefault().AddOrleansKvGrainStorage("archive", archive));

    private IServiceProvider Unstarted(Action<HostApplicationBuilder> more) => Build(more + (builder => builder
        .UseOrleans(silo => silo.UseOrleansKvClustering().AddOrleansKvGrainStorageAsDefault())
        .Services.AddOrleansKvHttp(Connect))).Services;
}

public interface IOrderGrain : IGrainWithStringKey
{
    Task ArchiveAsync();
}

public sealed class OrderGrain(
    [PersistentState("order")] IPersistentState<Balance> open,
    [PersistentState("order", "archive")] IPersistentState<Balance> archived) : Grain, IOrderGrain
{
    public async Task ArchiveAsync()
    {
        archived.State = open.State;
        await archived.WriteStateAsync();
        await open.ClearStateAsync();
    }
}
