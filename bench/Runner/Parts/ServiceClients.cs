using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Both .NET clients of one cluster, each in a host of its own and with its default options.</summary>
internal sealed class ServiceClients : IDisposable
{
    private readonly IHost _orleans;
    private readonly IHost _http;

    public ServiceClients(StoreCluster store)
    {
        Store = store;
        _orleans = HostWith(services => services.AddOrleansKv(cluster => cluster.UseGateways(store.Gateways)));
        _http = HostWith(services => services.AddOrleansKvHttp(o => o.Nodes.Add($"{store.Nodes[0]}")));
        OverOrleans = ClientOf(_orleans);
        OverHttp = ClientOf(_http);
    }

    public StoreCluster Store { get; }

    public Lazy<Task<IKeyValueClient>> OverOrleans { get; }

    public Lazy<Task<IKeyValueClient>> OverHttp { get; }

    /// <summary>Thaws the nodes, so that the Orleans client can disconnect from them, and stops that client.</summary>
    public Task StopAsync()
    {
        Store.Thaw();
        return _orleans.StopAsync();
    }

    public void Dispose()
    {
        _http.Dispose();
        _orleans.Dispose();
    }

    private static IHost HostWith(Action<IServiceCollection> register)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        register(builder.Services.AddSingleton<IHostLifetime, NoLifetime>());
        return builder.Build();
    }

    /// <summary>The host starts with the first call, when the nodes are up.</summary>
    private static Lazy<Task<IKeyValueClient>> ClientOf(IHost host) => new(async () =>
    {
        await host.StartAsync();
        return host.Services.GetRequiredService<IKeyValueClient>();
    });

    /// <summary>The default lifetime would keep Ctrl+C from ending the benchmark.</summary>
    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
