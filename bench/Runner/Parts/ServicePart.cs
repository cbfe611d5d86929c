using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// What a .NET service gets: its callers share the Orleans client, the HTTP client, or one gRPC channel to each member
/// of etcd. All have their default options. A baseline is called through the clients of this version.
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
        using var baseline = options.Systems.Contains(Clusters.Baseline)
            ? (StoreCluster)Clusters.Make(Clusters.Baseline, options)
            : null;
        using var clients = new ServiceClients(store);
        using var baselineClients = baseline is null ? null : new ServiceClients(baseline);
        var loads = new List<Turn>();
        var pairs = new List<(int, int)>();
        var count = Math.Max(options.Keys, options.ManyKeys / 50);

        Compare("puts", () => Workload.Puts(options.Keys));
        Compare("gets", () => Workload.Gets(options.Keys));
        Compare("new keys", () => Workload.NewKeys(loads.Count * NewKeysPerLoad));
        Compare("transactions", () => Workload.Puts(count), new(count));
        Compare("transactions on a shared key", () => Workload.Puts(count), new(count, SharedKey.Written));
        Compare("puts of 1 caller", () => Workload.Puts(options.Keys), callers: 1);
        Compare("gets of 1 caller", () => Workload.Gets(options.Keys), callers: 1);
        Compare("puts of 1,024 callers", () => Workload.Puts(options.Keys), callers: 1024);
        Compare("gets of 1,024 callers", () => Workload.Gets(options.Keys), callers: 1024);
        await Comparison.RunAsync(options, Workload.Puts(count), [.. loads], [.. pairs]);
        await clients.StopAsync();
        if (baselineClients is not null) await baselineClients.StopAsync();

        void Compare(string name, Func<Workload> load, TransactionKeys? keys = null, int callers = Comparison.Clients)
        {
            var (orleans, http) = AddBoth("", clients);
            if (baselineClients is not null)
            {
                var (baselineOrleans, baselineHttp) = AddBoth("baseline, ", baselineClients);
                pairs.AddRange((orleans, baselineOrleans), (http, baselineHttp));
            }
            if (!options.Systems.Contains(Clusters.EtcdGrpc)) return;
            var grpc = Add("etcd", etcd, keys is null ? Protocol.EtcdGrpc : Protocol.EtcdGrpcTransactions(keys));
            pairs.AddRange((orleans, grpc), (http, grpc));

            (int, int) AddBoth(string label, ServiceClients both) => (
                Add($"{label}Orleans", both.Store, new ClientProtocol(both.OverOrleans, keys)),
                Add($"{label}HTTP", both.Store, new ClientProtocol(both.OverHttp, keys)));

            // Returns the index of the new load.
            int Add(string client, Cluster system, Protocol protocol)
            {
                loads.Add(new($"{name}, {client}", system, new(system.Nodes, protocol), load(), Connections: callers));
                return loads.Count - 1;
            }
        }
    }
}
