namespace OrleansKv.Cluster.Tests.Support;

/// <summary>Three nodes in this process without silos.</summary>
public sealed class NodesWithoutSilos : IAsyncLifetime
{
    private readonly TempFolder _folder = new();

    public NodesWithoutSilos()
    {
        var addresses = SiloNode.NewAddresses();
        Nodes = [.. addresses.Keys.Order().Select(id => new SiloNode(id, addresses, _folder[id.ToString()]))];
    }

    internal IReadOnlyList<SiloNode> Nodes { get; }

    public async Task InitializeAsync()
    {
        foreach (var node in Nodes) await node.StartReplicaAsync();
        await ReadyAsync();
    }

    public Task ReadyAsync() => Poll.UntilAsync(
        "the replicas form a cluster",
        () => Nodes.All(node => node.Host.IsReady && node.Host.Replicas.Links.All(link => link.IsVoting)));

    public async Task DisposeAsync()
    {
        foreach (var node in Nodes) await node.StopReplicaAsync();
        _folder.Dispose();
    }
}
