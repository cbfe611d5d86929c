using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>Transactions that write two keys, and that read 16, beside those of etcd over gRPC, in turns.</summary>
internal static class TransactionsPart
{
    public static async Task RunAsync(Options options)
    {
        using var store = new StoreCluster(options);
        using var etcd = Clusters.Make(Clusters.EtcdGrpc, options);
        var keys = options.ManyKeys / 10;
        var (writes, reads) = (Workload.Puts(keys), Workload.Gets(keys));
        var ours = new LoadTarget(store.Nodes, Protocol.Transactions(keys));
        var theirs = new LoadTarget(etcd.Nodes, Protocol.EtcdTransactions(keys));
        await Comparison.RunAsync(
            options, writes,
            [
                new("two keys compared and written", store, ours, writes), new("16 keys read", store, ours, reads),
                new("etcd, two keys", etcd, theirs, writes), new("etcd, 16 keys", etcd, theirs, reads),
            ],
            [(0, 2), (1, 3)]);
    }
}
