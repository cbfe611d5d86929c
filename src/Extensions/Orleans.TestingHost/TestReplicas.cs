using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.TestingHost;
using OrleansKv.Embedded;
using OrleansKv.Hosting.Options;
using OrleansKv.TestingHost.Nodes;

namespace OrleansKv.TestingHost;

/// <summary>
/// An embedded store whose nodes are the silos of a test cluster. A silo that starts takes the first replica that has
/// no silo. If there is none, it uses the others over HTTP.
/// </summary>
internal sealed class TestReplicas
{
    private readonly TestFolder[] _folders;
    private readonly SortedSet<int> _free;

    /// <summary>The first of the reserved ports: the peer ports of all nodes, followed by their HTTP ports.</summary>
    private readonly int _firstPort;

    public TestReplicas(int silos, ITestClusterPortAllocator ports)
    {
        _free = [.. Enumerable.Range(0, Math.Clamp(silos, 1, Limits.Voters))];
        _folders = [.. _free.Select(_ => new TestFolder())];
        _firstPort = ports.AllocateConsecutivePortPairs(2 * _folders.Length).Item1;
    }

    private int FirstHttpPort => _firstPort + _folders.Length;

    /// <summary>
    /// Configures a silo to use this store. Overrides the application's own UseOrleansKv, in either order of calls.
    /// </summary>
    public void Serve(ISiloBuilder silo)
    {
        // The container disposes services in reverse order, so the node closes before its replica is freed for another
        // silo.
        silo.Services.AddSingleton<IOptions<OrleansKvEmbeddedOptions>>(_ => Take())
            .AddSingleton(s => ActivatorUtilities.CreateInstance<EmbeddedNode>(s, Waits.Time))
            .AddKeyedSingleton<IHostedService>(
                OrleansKvEmbedding.ClientName,
                (s, _) => ActivatorUtilities.CreateInstance<EmbeddedLifecycle>(s, Waits.Time));
        silo.UseEmbeddedNode(useGrainDirectory: false);
    }

    /// <summary>Lets a client read the membership from the store.</summary>
    public void Connect(IClientBuilder client) => client.UseOrleansKvClustering(o =>
    {
        foreach (var node in AddressesFrom(FirstHttpPort)) o.Nodes.Add(node);
    });

    private IEnumerable<string> AddressesFrom(int first) =>
        Enumerable.Range(first, _folders.Length).Select(port => $"127.0.0.1:{port}");

    private IOptions<OrleansKvEmbeddedOptions> Take()
    {
        var options = new OrleansKvEmbeddedOptions
        {
            HttpPort = FirstHttpPort,
            CacheMiB = DiskOptions.SmallestCache,
            ReserveMiB = EmbeddedNode.SmallReserveMiB,
        };
        foreach (var node in AddressesFrom(_firstPort)) options.Nodes.Add(node);
        lock (_free)
        {
            if (_free.Count == 0) return Options.Create(options);
            var index = _free.Min;
            _free.Remove(index);
            options.Self = options.Nodes[index];
            options.DataFolder = TestFolder.Create();
            _folders[index].Open(options.DataFolder);
            return new Place(this, index, options);
        }
    }

    /// <summary>A silo's options, which also reserve its replica until the silo's host is disposed.</summary>
    private sealed class Place(TestReplicas store, int index, OrleansKvEmbeddedOptions options)
        : IOptions<OrleansKvEmbeddedOptions>, IDisposable
    {
        public OrleansKvEmbeddedOptions Value => options;

        public void Dispose()
        {
            store._folders[index].Close(options.DataFolder!);
            lock (store._free) store._free.Add(index);
        }
    }
}
