using System.Net;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using OrleansKv.Client;
using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.TestingHost.Faults;

namespace OrleansKv.TestingHost.Nodes;

/// <summary>
/// Manages the three nodes of a test cluster. It applies faults and repairs one at a time, and waits for the nodes to
/// converge after each.
/// </summary>
internal sealed class NodeGroup : IAsyncDisposable
{
    private const int Count = 3;
    private const int PortsOfNode = 4;

    private readonly string _folder = Directory.CreateTempSubdirectory("orleanskv-test-").FullName;
    private readonly PeerNetwork _network = new();
    private readonly SemaphoreSlim _turn = new(1);

    /// <param name="addresses">The addresses of the nodes; null chooses free ports.</param>
    public NodeGroup(ILoggerFactory? logs, IReadOnlyDictionary<NodeId, NodeAddress>? addresses = null)
    {
        Logs = logs ?? NullLoggerFactory.Instance;
        Silos = new(Logs);
        addresses ??= AddressesFrom(Silos.ReservePorts(Count * PortsOfNode));
        Nodes = [.. addresses.Keys.Order().Select(id => new TestNode(id, addresses, $"{_folder}/{id}", Logs)
        {
            Network = _network,
            Faults = Faults,
        })];
    }

    public IReadOnlyList<TestNode> Nodes { get; }

    public ILoggerFactory Logs { get; }

    public TestSilos Silos { get; }

    public WriteFaults Faults { get; } = new();

    private IEnumerable<TestNode> Running => Nodes.Where(node => node.HasReplica);

    private IEnumerable<TestNode> Connected => Running.Where(node => !_network.IsCutOff(node.Id));

    /// <summary>Starts all replicas, then their silos one by one.</summary>
    /// <remarks>Silos that join together would make each other pause for seconds.</remarks>
    public Task StartAsync() => ChangeAsync(async () =>
    {
        foreach (var node in Nodes) await node.StartReplicaAsync();
        foreach (var node in Nodes) await Silos.StartAsync(node);
    });

    public Task EndAsync(TestNode node, bool isOrderly) => ChangeAsync(async () =>
    {
        await (isOrderly ? StopAsync(node) : KillAsync(node));
        // Wait until clients have dropped this gateway. Otherwise their next call would be lost, and a retry that fails
        // its condition would have an unknown outcome.
        var gateway = IPEndPoint.Parse(node.Address.Gateway!);
        await Waits.UntilAsync(() => GatewayWatch.IsInUse(gateway) ? $"the clients to leave {node.Id}" : null);
    });

    public Task RestartAsync(TestNode node) => ChangeAsync(async () =>
    {
        await StopAsync(node);
        await Silos.UpdateMembershipAsync(Nodes); // a silo joins only when all active ones answer
        await node.StartReplicaAsync();
        await Silos.StartAsync(node);
    });

    public Task SetCutOffAsync(TestNode node, bool isCutOff) => ChangeAsync(() =>
    {
        _network.SetCutOff(node.Id, isCutOff);
        return Task.CompletedTask;
    });

    public Task AdvanceTimeAsync(TimeSpan time) => ChangeAsync(() =>
    {
        TestNode[] serving = Connected.Count() >= Quorum.MajorityOf(Count) ? [.. Connected] : [];
        return TimeJump.RunAsync(Faults.Clock, time, serving);
    });

    public Task EndFaultsAsync() => ChangeAsync(async () =>
    {
        var released = Faults.ClearAsync();
        foreach (var node in Nodes) _network.SetCutOff(node.Id, false);
        // Start all replicas before any silo: a node started alone would wait for another that is down.
        foreach (var node in Nodes.Where(node => !node.HasReplica)) await node.StartReplicaAsync();
        foreach (var node in Nodes.Where(node => node.Silo is null)) await Silos.StartAsync(node);
        await Waits.ForAsync("the held writes to end", released);
    });

    public Task AgreeAsync() => ChangeAsync(() => Waits.UntilAsync(() => ReplicaComparison.Difference([.. Running])));

    public NodeId OwnerOf(Key key) => Connected.FirstOrDefault()?.Host.Owners.OwnerOf(key)
        ?? throw new InvalidOperationException("No node owns keys, because all are down or cut off.");

    public async ValueTask DisposeAsync()
    {
        await _turn.WaitAsync();
        _ = Faults.ClearAsync(); // a held request would delay the end of its node
        foreach (var node in Nodes) await KillAsync(node).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Silos.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
        _turn.Dispose();
    }

    private static Dictionary<NodeId, NodeAddress> AddressesFrom(int port)
    {
        return NodeSet.First(Count).ToArray()
            .ToDictionary(id => id, _ => new NodeAddress(Next(), Next(), Next(), Next()));

        string Next() => $"127.0.0.1:{port++}";
    }

    /// <summary>
    /// Applies one fault or repair at a time, on the thread pool, and waits until the nodes have converged.
    /// </summary>
    /// <remarks>The nodes must not run in the synchronization context of a test framework.</remarks>
    private Task ChangeAsync(Func<Task> change) => Task.Run(async () =>
    {
        await _turn.WaitAsync();
        try
        {
            await change();
            await Silos.UpdateMembershipAsync(Nodes);
            await Waits.UntilAsync(() => Running.Select(PendingWork).FirstOrDefault(what => what is not null));
        }
        finally
        {
            _turn.Release();
        }
    });

    private async Task StopAsync(TestNode node)
    {
        if (!node.HasReplica) return;
        await node.PrepareToStopAsync();
        await Silos.EndAsync(node, isOrderly: true);
        await node.EndReplicaAsync();
    }

    /// <summary>
    /// Simulates a crash. The node is cut off first, so that it completes no operation while it closes.
    /// </summary>
    private async Task KillAsync(TestNode node)
    {
        var wasCutOff = _network.IsCutOff(node.Id);
        _network.SetCutOff(node.Id, true);
        await Task.WhenAll(Silos.EndAsync(node, isOrderly: false), node.EndReplicaAsync());
        _network.SetCutOff(node.Id, wasCutOff);
    }

    /// <returns>What the node has yet to notice or to do; null if nothing is left.</returns>
    private string? PendingWork(TestNode node)
    {
        if (node.Failure is { } failure) throw new IOException($"{node.Id} has failed: {failure.Message}", failure);
        var (host, connected) = (node.Host, NodeSet.Of(Connected.Select(each => each.Id)));
        var hasMajority = connected.Contains(node.Id) && host.Replicas.Quorum.IsMet(connected);
        foreach (var link in host.Replicas.Links.OfType<PeerLink>())
        {
            var isExpected = hasMajority && connected.Contains(link.Node);
            if (isExpected && !link.IsVoting) return $"{node.Id} to reach {link.Node}";
            if (!isExpected && link.IsConnected) return $"{node.Id} to lose its connection to {link.Node}";
        }
        if (!hasMajority) return null;
        if (!host.IsReady) return $"{node.Id} to be ready ({host.Status.Problem})";
        return (connected - host.Owners.Eligible).IsEmpty ? null : $"{node.Id} to give keys to {connected}";
    }
}
