using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Cluster.Tests.Support;
using OrleansKv.Grains;

namespace OrleansKv.Cluster.Tests.Services;

[Collection(SiloCollection.Name)]
public sealed class ForwardedPortTests(SiloCluster cluster) : SiloTest(cluster)
{
    [Fact, Tier(2)]
    public async Task An_Orleans_client_works_through_a_load_balancer_with_another_port()
    {
        using var balancer = new TcpListener(IPAddress.Loopback, 0);
        balancer.Start();
        _ = BalanceAsync(balancer);
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddOrleansKvGrainClient(client => client.UseGateways($"{balancer.LocalEndpoint}"));
        using var host = builder.Build();
        await host.StartAsync().Soon();

        var key = Cluster.NewKey();
        await host.Services.GetRequiredService<IKeyValueClient>().UpdateManyAsync([key], draft => draft.Set(key, 1));
        var grains = host.Services.GetRequiredKeyedService<IGrainFactory>("orleanskv");
        Assert.Equal(2, await grains.GetGrain<IKeyGrain>(key).IncrementAsync());
        await host.StopAsync().Soon();
    }

    private async Task BalanceAsync(TcpListener balancer)
    {
        for (var i = 0; ; i++) _ = ForwardAsync(await balancer.AcceptTcpClientAsync(), Cluster.Store.Gateways[i % 3]);
    }

    private static async Task ForwardAsync(TcpClient accepted, string gateway)
    {
        using TcpClient client = accepted, node = new();
        await node.ConnectAsync(IPEndPoint.Parse(gateway));
        var (outer, inner) = (client.GetStream(), node.GetStream());
        await Task.WhenAny(outer.CopyToAsync(inner), inner.CopyToAsync(outer));
    }
}
