using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>The clusters and clients that the options select for the part "service", and their lifetime.</summary>
internal sealed class Contenders : IAsyncDisposable
{
    private readonly Options _options;
    private readonly List<Contender> _all = [];
    private readonly List<ServiceClients> _clients = [];

    public Contenders(Options options)
    {
        _options = options;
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
        if (options.Systems.Contains(Clusters.Textbook))
        {
            var textbook = new TextbookCluster(options);
            _all.Add(new(
                textbook,
                Contender.Orleans,
                keys => textbook.ProtocolFor(keys is null ? null : key => keys.Of(key).Written)));
        }
    }

    /// <summary>The store comes first, followed by the baselines in their given order.</summary>
    public IReadOnlyList<Contender> All => _all;

    private IEnumerable<Cluster> AllClusters => _all.Select(contender => contender.Cluster).Distinct();

    /// <summary>Starts each cluster, and stores the keys that the loads expect.</summary>
    public async Task StartAsync()
    {
        foreach (var cluster in AllClusters)
        {
            Console.WriteLine($"starting {cluster.Name}");
            await cluster.StartAsync();
            if (cluster is TextbookCluster textbook) await FillTextbookAsync(textbook);
            else await FillAsync(cluster, cluster.Protocol, ServiceLoad.StoredKeys(_options));
        }
    }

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

    private static Task<double> FillAsync(Cluster cluster, Protocol protocol, long keys) =>
        new Generator(new(cluster.Nodes, protocol), Workload.Puts(keys)).FillAsync(Comparison.Clients);

    /// <summary>Transactional keys are separate grains, which must also be active before the turns.</summary>
    private async Task FillTextbookAsync(TextbookCluster textbook)
    {
        await FillAsync(textbook, textbook.Protocol, _options.Keys);
        if (ServiceLoad.Of(_options).Any(load => load.TransactionKeys(_options) is not null))
            await FillAsync(textbook, textbook.ProtocolFor(key => [key]), ServiceLoad.StoredKeys(_options));
    }
}
