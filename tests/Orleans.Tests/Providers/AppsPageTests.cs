using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace OrleansKv.Providers.Tests;

/// <summary>The samples for the providers in docs/orleans-apps.md: each is in this file, word for word.</summary>
public sealed class AppsPageTests(StoreCluster cluster) : ProviderTest(cluster)
{
    [Theory]
    [InlineData("builder.Services.AddOrleansKvHttp(")]
    [InlineData("builder.UseOrleansClient(client")]
    [InlineData("public sealed class MovingStorage")]
    [InlineData("silo.AddOrleansKvGrainStorage(")]
    public void The_sample_is_in_this_file(string start)
    {
        var sample = ManualPage.Read("docs/orleans-apps.md").Code("csharp")
            .First(code => code.StartsWith(start, StringComparison.Ordinal));
        Assert.Empty(ManualPage.MissingFrom("tests/Orleans.Tests/Providers/AppsPageTests.cs", [sample]));
    }

    [Fact]
    public async Task The_first_silo_starts_and_the_client_is_registered()
    {
        await StartAsync(builder =>
        {
            builder.Configuration["OrleansKv:Nodes:0"] = Cluster.Addresses.First();
            builder.Services.AddOrleansKvHttp(builder.Configuration.GetSection("OrleansKv"));
            builder.UseOrleans(silo => silo
                .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "production"))
                .UseOrleansKvClustering()
                .AddOrleansKvGrainStorageAsDefault()
                .UseOrleansKvReminderService());
        });
        Assert.NotNull(await Store(service: "shop").GetAsync("cluster/production/members", default));
        var host = Build(builder =>
        {
            builder.UseOrleansClient(client => client
                .Configure<ClusterOptions>(o => (o.ServiceId, o.ClusterId) = ("shop", "production"))
                .UseOrleansKvClustering(o => o.Nodes.Add("127.0.0.1:3000")));
        });
        Assert.NotNull(host.Services.GetService<Orleans.Messaging.IGatewayListProvider>());
    }

    [Fact]
    public async Task A_state_moves_at_its_first_read_and_does_not_come_back_after_a_clear()
    {
        var (old, state) = (Storage(Store(service: $"{Service}-old")), new GrainState<Balance>(new()));
        await old.WriteStateAsync("balance", Grain(), new GrainState<Balance>(new() { Amount = 5 }));
        var moving = Build(builder => builder.UseOrleans(silo =>
        {
            silo.UseOrleansKvClustering();
            silo.Services.AddOrleansKvHttp(Connect).AddKeyedSingleton<IGrainStorage>("old", old);
            silo.AddOrleansKvGrainStorage("kv");
            silo.Services.AddGrainStorage("Default", (services, _) => new MovingStorage(
                services.GetRequiredKeyedService<IGrainStorage>("old"),
                services.GetRequiredKeyedService<IGrainStorage>("kv")));
        })).Services.GetRequiredService<IGrainStorage>();
        await moving.ReadStateAsync("balance", Grain(), state);
        Assert.Equal(5, state.State!.Amount++);
        await moving.WriteStateAsync("balance", Grain(), state);
        await Storage().ReadStateAsync("balance", Grain(), state);
        Assert.Equal(6, state.State.Amount);
        await moving.ClearStateAsync("balance", Grain(), state);
        await moving.ReadStateAsync("balance", Grain(), state);
        Assert.False(state.RecordExists);
    }
}

#pragma warning disable CA1725 // short names, for the page
public sealed class MovingStorage(IGrainStorage old, IGrainStorage kv) : IGrainStorage
{
    public async Task ReadStateAsync<T>(string name, GrainId grain, IGrainState<T> state)
    {
        await kv.ReadStateAsync(name, grain, state);
        if (state.RecordExists) return;
        var before = new GrainState<T>(state.State);
        await old.ReadStateAsync(name, grain, before);
        if (!before.RecordExists) return;
        state.State = before.State;
        await kv.WriteStateAsync(name, grain, state);
    }

    public Task WriteStateAsync<T>(string name, GrainId grain, IGrainState<T> state) =>
        kv.WriteStateAsync(name, grain, state);

    public async Task ClearStateAsync<T>(string name, GrainId grain, IGrainState<T> state)
    {
        // The old copy goes first, or the next read would bring it back.
        var before = new GrainState<T>(state.State);
        await old.ReadStateAsync(name, grain, before);
        if (before.RecordExists) await old.ClearStateAsync(name, grain, before);
        await kv.ClearStateAsync(name, grain, state);
    }
}
