using Microsoft.AspNetCore.Builder;
using Orleans.TestingHost;
using OrleansKv.TestingHost;

namespace Shop.Tests;

/// <summary>The real service in front of three real nodes, all in this process.</summary>
public sealed class RunningShop : IAsyncLifetime, IDisposable
{
    private readonly TestClusterPortAllocator _ports = new();
    private WebApplication _app = null!;

    public OrleansKvTestCluster Store { get; private set; } = null!;

    public HttpClient Http { get; } = new();

    public async Task InitializeAsync()
    {
        Store = await OrleansKvTestCluster.StartAsync();
        _app = ShopApp.Build(
            $"--Gateways={string.Join(',', Store.Gateways)}",
            $"--SiloPort={_ports.AllocateConsecutivePortPairs(1).Item1}",
            "--Urls=http://127.0.0.1:0",
            "--Logging:LogLevel:Default=None");
        await _app.StartAsync();
        Http.BaseAddress = new(_app.Urls.Single());
    }

    public async Task DisposeAsync()
    {
        await _app.StopAsync();
        await _app.DisposeAsync();
        await Store.DisposeAsync();
    }

    public void Dispose()
    {
        Http.Dispose();
        _ports.Dispose();
    }
}
