using Microsoft.Extensions.Logging;

namespace OrleansKv.Client.Tests.Support;

/// <summary>Nodes over one store in memory, and clients of them.</summary>
internal sealed class KvCluster : IAsyncDisposable
{
    private readonly List<HttpKeyValueClient> _clients = [];

    private KvCluster(IReadOnlyList<KvNode> nodes) => Nodes = nodes;

    public IReadOnlyList<KvNode> Nodes { get; }

    public KvNode A => Nodes[0];

    public KvNode B => Nodes[1];

    public static async Task<KvCluster> StartAsync(int count = 1, TimeProvider? clock = null)
    {
        clock ??= TimeProvider.System;
        var store = new MemoryStore(clock);
        var nodes = new List<KvNode>();
        for (var i = 0; i < count; i++) nodes.Add(await KvNode.StartAsync(store, clock));
        // A client of several nodes probes them whenever this machine is slow.
        foreach (var node in nodes) node.ExemptsStatus = count > 1;
        return new(nodes);
    }

    /// <summary>A client that asks A first and then the others in their order.</summary>
    public HttpKeyValueClient Client(
        Action<OrleansKvHttpOptions>? configure = null, ILogger? logger = null, TimeProvider? time = null)
    {
        var options = new OrleansKvHttpOptions { LearnNodes = false }; // its questions would meet the faults
        foreach (var node in Nodes) options.Nodes.Add(node.Address);
        options.Retry.WaitLong();
        configure?.Invoke(options);
        var client = new HttpKeyValueClient(options, logger, time, new UnshuffledRandom());
        _clients.Add(client);
        return client;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients) client.Dispose();
        foreach (var node in Nodes) await node.DisposeAsync();
    }
}

/// <summary>Does not shuffle, and makes every pause as short as possible.</summary>
internal sealed class UnshuffledRandom : Random
{
    public override int Next(int minValue, int maxValue) => minValue;

    public override double NextDouble() => 0;
}
