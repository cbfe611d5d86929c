using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

internal static class Clusters
{
    public const string Store = "store";
    public const string Baseline = "baseline";
    public const string Etcd = "etcd";
    public const string EtcdGrpc = "etcd-grpc";
    public const string Redis = "redis";
    public const string RedisWait = "redis-wait";
    public const string Nats = "nats";
    public const string Ceiling = "ceiling";

    public static Cluster Make(string name, Options options) => name switch
    {
        Store => new StoreCluster(options),
        Baseline => new StoreCluster(
            options with
            {
                Root = options.Baseline ?? throw new BenchException("The system 'baseline' needs --baseline CLONE"),
                Port = options.Port + 160,
            },
            name),
        Etcd => new EtcdCluster(name, Protocol.EtcdGateway, options, options.Port + 40),
        EtcdGrpc => new EtcdCluster(name, Protocol.EtcdGrpc, options, options.Port + 90),
        Ceiling => new CeilingCluster(options),
        Redis => new RedisCluster(name, options, options.Port + 110, replicas: 0),
        RedisWait => new RedisCluster(name, options, options.Port + 120, replicas: 2),
        Nats => new NatsCluster(options),
        _ => throw new BenchException($"There is no system '{name}'; see ./bench.sh --help"),
    };
}
