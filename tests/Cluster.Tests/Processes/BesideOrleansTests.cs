using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Runtime;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;

namespace OrleansKv.Cluster.Tests.Processes;

/// <summary>AddOrleansKvGrainClient in a program that is a silo, or a client of another cluster.</summary>
[Collection(QuorumProcessCollection.Name)]
[Tier(2)]
public sealed class BesideOrleansTests(QuorumProcesses processes)
{
    private readonly int _silo = FreePorts.Next();
    private readonly int _gateway = FreePorts.Next();

    [Fact]
    public async Task The_store_has_a_client_of_its_own_and_grain_calls_stay_in_the_programs_cluster()
    {
        using var silo = Build(AddSilo, AddStore);
        using var client = Build(AddClient, AddStore);
        foreach (var host in new[] { silo, client })
        {
            await host.StartAsync().Soon();
            var (store, text) = (host.Services.GetRequiredService<IKeyValueClient>(), $"{Guid.NewGuid()}");
            await store.SetStringAsync("beside", text);
            Assert.Equal(text, await processes.Cluster.GetAsync("A", "beside"));
            var grains = host.Services.GetRequiredService<IGrainFactory>();
            var silos = await grains.GetGrain<IManagementGrain>(0).GetHosts();
            Assert.Equal(_silo, Assert.Single(silos).Key.Endpoint.Port);
        }
        await client.StopAsync().Soon();
        await silo.StopAsync().Soon();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task In_the_other_order_or_without_nodes_the_start_fails_and_says_what_to_do(bool isSilo)
    {
        Action<HostApplicationBuilder> orleans = isSilo ? AddSilo : AddClient;
        Assert.StartsWith("Call AddOrleansKvGrainClient after UseOrleans", await FailureAsync(AddStore, orleans));
        Assert.Contains(
            "use AddOrleansKvHttp", await FailureAsync(orleans, host => host.Services.AddOrleansKvGrainClient()));

        static async Task<string> FailureAsync(params Action<HostApplicationBuilder>[] steps)
        {
            using var host = Build(steps);
            return (await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync().Soon())).Message;
        }
    }

    [Fact]
    public async Task UseOrleansClient_without_a_cluster_of_its_own_still_configures_the_client_of_the_store()
    {
        using var host = Build(Tune, AddStore, Tune);
        await host.StartAsync().Soon();
        await host.Services.GetRequiredService<IKeyValueClient>().SetStringAsync("beside", "tuned");
        Assert.Equal(3, (await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IManagementGrain>(0)
            .GetHosts(onlyActive: true)).Count);
        await host.StopAsync().Soon();

        static void Tune(HostApplicationBuilder host) =>
            host.UseOrleansClient(client => client.AddActivityPropagation());
    }

    private static IHost Build(params Action<HostApplicationBuilder>[] steps)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        foreach (var step in steps) step(builder);
        return builder.Build();
    }

    private void AddSilo(HostApplicationBuilder host) =>
        host.UseOrleans(silo => silo.UseLocalhostClustering(_silo, _gateway, new(IPAddress.Loopback, _silo)));

    private void AddClient(HostApplicationBuilder host) =>
        host.UseOrleansClient(client => client.UseLocalhostClustering(_gateway));

    private void AddStore(HostApplicationBuilder host) => host.Services.AddOrleansKvGrainClient(
        client => client.UseGateways([.. ProcessCluster.Names.Select(name => processes.Cluster[name].Gateway)]),
        o => o.Retry.Deadline = o.Retry.RefusedPatience = Poll.Patience);
}
