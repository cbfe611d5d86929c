using OrleansKv.Load;
using OrleansKv.Runner.Systems;

namespace OrleansKv.Runner.Parts;

/// <summary>The Redis port beside HTTP, etcd's gRPC and Redis with WAIT, in turns.</summary>
internal static class RespPart
{
    private const int Depth = 16;
    private const int Window = 128;
    private const string Script = "EVAL \"return redis.call('incr', KEYS[1])\" 1 n%";

    /// <summary>A rate limiter, as libraries write it.</summary>
    private const string Limiter =
        "EVAL \"local n = redis.call('incr', KEYS[1]); redis.call('expire', KEYS[1], 60); return n\" 1 shared";

    private const string Multi = "MULTI\r\nINCR shared\r\nEXPIRE shared 60\r\nEXEC";
    private const int Sharing = 50;

    public static async Task RunAsync(Options options)
    {
        using var store = new StoreCluster(options);
        using var etcd = Clusters.Make(Clusters.EtcdGrpc, options);
        using var redis = Clusters.Make(Clusters.RedisWait, options);
        var (puts, gets) = (Workload.Puts(options.Keys), Workload.Gets(options.Keys));
        var single = new LoadTarget(store.RedisPorts, Protocol.Redis);
        var piped = new LoadTarget(store.RedisPorts, Protocol.RedisPipelined(Depth, options.Keys, false));
        var waiting = new LoadTarget(redis.Nodes, Protocol.RedisPipelined(Depth, options.Keys, true));
        Turn[] loads =
        [
            new("SET", store, single, puts), new("PUT over HTTP", store, OwnOf(store), puts),
            new("SET, 16 in a pipeline", store, piped, puts, Depth),
            new("GET, 16 in a pipeline", store, piped, gets, Depth),
            new("etcd, put", etcd, OwnOf(etcd), puts), new("etcd, get", etcd, OwnOf(etcd), gets),
            new("Redis, 16 SET and WAIT 1", redis, waiting, puts, Depth),
            new("16 SETs, ordered by key", store, Piped(Depth, first: "CLIENT ORDER KEY"), puts, Depth),
            new("one client, SET", store, single, puts, Connections: 1),
            new("one client, 128 SETs", store, Piped(Window), puts, Window, Connections: 1),
            new("INCR", store, Piped(1, read: "INCR n%"), gets),
            new("a script with INCR", store, Piped(1, read: Script), gets),
            new("one key, INCR", store, Piped(1, read: "INCR shared"), gets, Connections: Sharing),
            new("one key, a script", store, Piped(1, read: Limiter), gets, Connections: Sharing),
            new("one key, MULTI", store, Piped(1, read: Multi), gets, Connections: Sharing),
        ];
        await Comparison.RunAsync(
            options, puts, loads, [(0, 1), (0, 4), (2, 6), (3, 5), (2, 7), (9, 8), (11, 10), (13, 12), (14, 12)]);
        store.Thaw();
        await SharedConnection.CompareAsync(options, store.RedisPorts[0], Limiter, beside: loads[13]);

        LoadTarget Piped(int depth, string? first = null, string? read = null) =>
            new(store.RedisPorts, Protocol.RedisPipelined(depth, options.Keys, false, first, read));
    }

    private static LoadTarget OwnOf(Cluster cluster) => new(cluster.Nodes, cluster.Protocol);
}
