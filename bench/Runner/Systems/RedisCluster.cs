using System.Net;
using OrleansKv.Load;

namespace OrleansKv.Runner.Systems;

/// <summary>A primary that syncs its log before it answers, and replicas that do, too.</summary>
internal sealed class RedisCluster(string name, Options options, int port, int replicas)
    : Cluster(name, options.Home)
{
    public override string Promise => replicas == 0
        ? "the only disk has synced it"
        : "one disk has synced it and one replica has it; a failover can lose it, and reads can be stale after one";

    public override Protocol Protocol => replicas == 0 ? Protocol.Redis : Protocol.RedisWait;

    public override IReadOnlyList<IPEndPoint> Nodes { get; } = [Local(port)];

    protected override int Size => 1 + replicas;

    protected override void Prepare()
    {
        for (var node = 0; node < Size; node++) Directory.CreateDirectory(Folder(node));
    }

    protected override string Command(int node) =>
        $"redis-server --port {port + node} --bind 127.0.0.1 --dir '{Folder(node)}' --save ''"
        + " --appendonly yes --appendfsync always"
        + (node == 0 ? "" : $" --replicaof 127.0.0.1 {port}");

    /// <summary>The primary counts replicas only when they have copied it.</summary>
    protected override async Task<bool> IsReadyAsync(int node)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        using var connection = await Protocol.ConnectAsync(Nodes[0], patience.Token);
        return await connection.PutAsync(0, new byte[1], patience.Token) == Ending.Success;
    }
}
