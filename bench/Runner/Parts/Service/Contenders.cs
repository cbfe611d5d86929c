using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>The clusters and clients that the options select for the part "service", and their lifetime.</summary>
internal sealed class Contenders : IAsyncDisposable
{
    private readonly List<Contender> _all = [];
    private readonly List<ServiceClients> _clients = [];

    public Contenders(Options options)
    {
        foreach (var store in Clusters.Baselines(options).Prepend(new StoreCluster(options)))
        {
            var clients = new ServiceClients(store);
            _clients.Add(clients);
            foreach (var name in options.Via)
            {
                var client = name == Contender.Orleans ? clients.OverOrleans : clients.OverHttp;
                _all.Add(new(store, name, keys => new ClientProtocol(client, keys)));
            }
        }
        if (options.Systems.Contains(Clusters.EtcdGrpc))
        {
            _all.Add(new(
                Clusters.Make(Clusters.EtcdGrpc, options),
                Contender.Grpc,
                keys => keys is null ? Protocol.EtcdGrpc : Protocol.EtcdGrpcTransactions(keys)));
        }
    }

    /// <summary>The store comes first, followed by the baselines in their given order.</summary>
    public IReadOnlyList<Contender> All => _all;

    public IEnumerable<Cluster> AllClusters => _all.Select(contender => contender.Cluster).Distinct();

    public async ValueTask DisposeAsync()
    {
        try
        {
            foreach (var clients in _clients) await clients.DisposeAsync();
        }
        finally
        {
            await Task.WhenAll(AllClusters.Select(cluster => Task.Run(cluster.Dispose)));
        }
    }
}
