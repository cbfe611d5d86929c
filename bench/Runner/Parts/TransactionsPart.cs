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
        var writes = Workload.Puts(keys);
        Turn[] loads =
        [
            .. Pair("two keys", writes, keys), .. Pair("16 keys read", Workload.Gets(keys), keys),
            .. Pair("two of 8 keys", Workload.Puts(8), 8), .. Pair("one shared key", writes, keys, sharesKey: true),
            .. Pair("the same, 512 clients", writes, keys, sharesKey: true, clients: 512),
        ];
        await Comparison.RunAsync(
            options, writes, loads, [.. Enumerable.Range(0, loads.Length / 2).Select(i => (2 * i, (2 * i) + 1))]);

        Turn[] Pair(string name, Workload load, long among, bool sharesKey = false, int clients = Comparison.Clients) =>
        [
            new(name, store, new(store.Nodes, Protocol.Transactions(among, sharesKey)), load, 1, clients),
            new($"etcd, {name}", etcd, new(etcd.Nodes, Protocol.EtcdTransactions(among, sharesKey)), load, 1, clients),
        ];
    }
}
