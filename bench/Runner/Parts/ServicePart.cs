using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OrleansKv.Client;
using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// What a .NET service gets: 64 callers share the Orleans client, the HTTP client, or one gRPC channel to each member
/// of etcd. All have their default options.
/// </summary>
internal static class ServicePart
{
    /// <summary>More keys than a load can insert, so that no two loads share one.</summary>
    private const long NewKeysPerLoad = 10_000_000;

    public static async Task RunAsync(Options options)
    {
        if (options.IsWithoutSilos) throw new BenchException("The Orleans client needs nodes with silos");
        using var store = new StoreCluster(options);
        using var etcd = Clusters.Make(Clusters.EtcdGrpc, options);
        using var orleans = HostWith(services => services.AddOrleansKv(cluster => cluster.UseGateways(store.Gateways)));
        using var http = HostWith(services => services.AddOrleansKvHttp(o => o.Nodes.Add($"{store.Nodes[0]}")));
        var overOrleans = ClientOf(orleans);
        var overHttp = ClientOf(http);
        var loads = new List<Turn>();
        var pairs = new List<(int, int)>();
        var count = Math.Max(options.Keys, options.ManyKeys / 50);

        Compare("puts", () => Workload.Puts(options.Keys));
        Compare("gets", () => Workload.Gets(options.Keys));
        Compare("new keys", () => Workload.NewKeys(loads.Count * NewKeysPerLoad));
        Compare("transactions", () => Workload.Puts(count), new(count));
        Compare("transactions on a shared key", () => Workload.Puts(count), new(count, SharedKey.Written));
        await Comparison.RunAsync(options, Workload.Puts(count), [.. loads], [.. pairs]);
        store.Thaw();
        await orleans.StopAsync();

        void Compare(string name, Func<Workload> load, TransactionKeys? keys = null)
        {
            var first = loads.Count;
            Add("Orleans", store, new ClientProtocol(overOrleans, keys));
            Add("HTTP", store, new ClientProtocol(overHttp, keys));
            if (!options.Systems.Contains(Clusters.EtcdGrpc)) return;
            Add("etcd", etcd, keys is null ? Protocol.EtcdGrpc : Protocol.EtcdGrpcTransactions(keys));
            pairs.AddRange((first, first + 2), (first + 1, first + 2));

            void Add(string client, Cluster system, Protocol protocol) =>
                loads.Add(new($"{name}, {client}", system, new(system.Nodes, protocol), load()));
        }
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
