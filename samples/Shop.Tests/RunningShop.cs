using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Orleans.TestingHost;
using OrleansKv.TestingHost;

namespace Shop.Tests;

/// <summary>The real service in front of three real nodes, all in this process.</summary>
public sealed class RunningShop : WebApplicationFactory<Program>, IAsyncLifetime
{
    private readonly TestClusterPortAllocator _ports = new();

    public OrleansKvTestCluster Store { get; private set; } = null!;

    public HttpClient Http { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        Store = await OrleansKvTestCluster.StartAsync();
        Http = CreateClient();
    }

    async Task IAsyncLifetime.DisposeAsync()
    {
        await DisposeAsync();
        await Store.DisposeAsync();
        _ports.Dispose();
    }

    protected override void ConfigureWebHost(IWebHostBuilder builder)
    {
        builder.UseSetting("OrleansKv:ConnectionString", Store.ConnectionString);
        builder.UseSetting("SiloPort", $"{_ports.AllocateConsecutivePortPairs(1).Item1}");
        builder.UseSetting("Logging:LogLevel:Default", "None");
    }
}
