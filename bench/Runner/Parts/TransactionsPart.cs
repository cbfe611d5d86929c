using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>
/// Transactions on many keys, on few, and on one that all share, and a put with its event: in turns with etcd, through
/// its JSON gateway and over gRPC. Then those on a shared key, and those of one client, with slow syncs.
/// </summary>
internal static class TransactionsPart
{
    public static async Task RunAsync(Options options)
    {
        var count = options.ManyKeys / 50;
        var writes = Workload.Puts(count);
        Case[] shared =
        [
            new("shared key written", writes, new(count, SharedKey.Written)),
            new("shared key compared", writes, new(count, SharedKey.Compared)),
            new("shared key compared, 512 clients", writes, new(count, SharedKey.Compared), 512),
        ];
        Case alone = new("one client, two keys", writes, new(count), 1);
        await CompareAsync(options, writes, null,
        [
            new($"two of {count:N0} keys", writes, new(count)), new("two of 8 keys", Workload.Puts(8), new(8)),
            .. shared, new("16 keys read", Workload.Gets(count), new(count)),
            alone, new("one client, a put and its event", writes, null, 1),
        ]);
        Console.WriteLine($"  With {SlowSyncs.Microseconds / 1000} ms more for each sync:");
        await CompareAsync(options, writes, await SlowSyncs.BuildAsync(options.Home), [.. shared, alone]);
    }

    private static async Task CompareAsync(Options options, Workload fill, SlowSyncs? slow, Case[] cases)
    {
        using var store = new StoreCluster(options) { Wrapper = slow?.ThroughLibc };
        using var etcd = Clusters.Make(Clusters.EtcdGrpc, options);
        etcd.Wrapper = slow is null ? null : SlowSyncs.ThroughKernel;
        var (loads, pairs) = (new List<Turn>(), new List<(int, int)>());
        foreach (var (name, load, keys, clients) in cases)
        {
            var own = loads.Count;
            Add(name, store, keys is null ? new WatchedPuts(Protocol.Plain) : Protocol.Transactions(keys));
            Add("etcd, gateway", etcd,
                keys is null ? new WatchedPuts(Protocol.EtcdGateway) : Protocol.EtcdGatewayTransactions(keys));
            if (keys is not null) Add("etcd, gRPC", etcd, Protocol.EtcdGrpcTransactions(keys));

            void Add(string title, Cluster system, Protocol protocol)
            {
                if (system == etcd) pairs.Add((own, loads.Count));
                loads.Add(new(title, system, new(system.Nodes, protocol), load, 1, clients));
            }
        }
        await Comparison.RunAsync(options, fill, [.. loads], [.. pairs]);
    }

    /// <param name="Keys">Null: a put and its event.</param>
    private sealed record Case(string Name, Workload Load, TransactionKeys? Keys, int Clients = Comparison.Clients);
}
