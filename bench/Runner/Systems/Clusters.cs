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
    public const string Textbook = "textbook";

    public static Cluster Make(string name, Options options) => name switch
    {
        Store => new StoreCluster(options),
        Baseline => options.Baselines.Count > 0
            ? MakeBaseline(options, 0, name)
            : throw new BenchException("The system 'baseline' needs --baseline CLONE"),
        Etcd => new EtcdCluster(name, Protocol.EtcdGateway, options, options.Port + 40),
        EtcdGrpc => new EtcdCluster(name, Protocol.EtcdGrpc, options, options.Port + 90),
        Ceiling => new CeilingCluster(options),
        Redis => new RedisCluster(name, options, options.Port + 110, replicas: 0),
        RedisWait => new RedisCluster(name, options, options.Port + 120, replicas: 2),
        Nats => new NatsCluster(options),
        Textbook => throw new BenchException($"The system '{name}' takes part only in 'service' and 'failover'"),
        _ => throw new BenchException($"There is no system '{name}'; see ./bench.sh --help"),
    };

    public static IEnumerable<StoreCluster> Baselines(Options options) =>
        BaselineNames(options).Select((name, index) => MakeBaseline(options, index, name));

    /// <summary>Each baseline is named after its folder, with its position added if that name is taken.</summary>
    public static IEnumerable<string> BaselineNames(Options options)
    {
        HashSet<string> taken = [Store, .. options.Systems];
        foreach (var (index, root) in options.Baselines.Index())
        {
            var name = Path.GetFileName(root);
            yield return taken.Add(name) ? name : $"{name}-{index + 1}";
        }
    }

    /// <remarks>A start deletes the folder with the cluster's name, which must not be the clone itself.</remarks>
    private static StoreCluster MakeBaseline(Options options, int index, string name) => new(
        options with
        {
            Root = options.Baselines[index],
            Home = Path.Combine(options.Home, "baseline-data"),
            Port = options.Port + 200 + (40 * index),
        },
        name);
}
