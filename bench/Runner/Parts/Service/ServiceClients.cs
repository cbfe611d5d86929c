using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Both .NET clients of one cluster, each in a host of its own and with its default options.</summary>
internal sealed class ServiceClients : IAsyncDisposable
{
    private readonly IHost _orleans;
    private readonly IHost _http;

    public ServiceClients(StoreCluster store)
    {
        _orleans = ClientHost.With(
            services => services.AddOrleansKvGrainClient(cluster => cluster.UseGateways(store.Gateways)));
        _http = ClientHost.With(services => services.AddOrleansKvHttp(o => o.Nodes.Add($"{store.Nodes[0]}")));
        OverOrleans = ClientOf(_orleans);
        OverHttp = ClientOf(_http);
    }

    public Lazy<Task<IKeyValueClient>> OverOrleans { get; }

    public Lazy<Task<IKeyValueClient>> OverHttp { get; }

    public async ValueTask DisposeAsync()
    {
        if (OverOrleans is { IsValueCreated: true, Value.IsCompletedSuccessfully: true }) await _orleans.StopAsync();
        _http.Dispose();
        _orleans.Dispose();
    }

    /// <summary>The host starts with the first call, when the nodes are up.</summary>
    private static Lazy<Task<IKeyValueClient>> ClientOf(IHost host) => new(async () =>
    {
        await host.StartAsync();
        return host.Services.GetRequiredService<IKeyValueClient>();
    });
}
