using System.Collections.Immutable;
using OrleansKv.Replication.Diagnostics;

namespace OrleansKv.Replication.Peers;

/// <summary>The links to all other nodes of the cluster file, which may change while the node runs.</summary>
/// <param name="own">The link to the replica of this process.</param>
/// <param name="create">Creates the link to a node, given the address of its peer port.</param>
internal sealed class PeerLinks(IReplicaLink own, Func<NodeId, string, PeerLink> create)
    : IReplicaLinks, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly List<Task> _closing = [];
    private volatile Snapshot _current = new([], [own], new Dictionary<NodeId, string>());
    private Action<PeerLink>? _start;
    private bool _isDisposed;

    /// <summary>The links to all peers, in the order of their names.</summary>
    public ImmutableArray<PeerLink> All => _current.Peers;

    /// <summary>All links: the one to the local replica first, then those to the peers in name order.</summary>
    public ImmutableArray<IReplicaLink> WithOwn => _current.WithOwn;

    /// <returns>Null for this node, and for one without an address.</returns>
    public PeerLink? Find(NodeId node)
    {
        foreach (var link in All) // for every forwarded change, so without a closure
            if (link.Node == node)
                return link;
        return null;
    }

    /// <summary>Keeps the links whose addresses are unchanged, closes the others, and creates missing ones.</summary>
    public void Set(IEnumerable<KeyValuePair<NodeId, string>> nodes)
    {
        var addresses = nodes.Where(node => node.Key != own.Node).ToDictionary();
        lock (_gate)
        {
            if (_isDisposed) return;
            var before = _current;
            ImmutableArray<PeerLink> links =
            [
                .. addresses.OrderBy(node => node.Key).Select(node =>
                    before.Addresses.Contains(node) ? Find(node.Key)! : create(node.Key, node.Value)),
            ];
            _current = new(links, [own, .. links], addresses);
            _closing.RemoveAll(closing => closing.IsCompleted);
            _closing.AddRange(before.Peers.Except(links).Select(link => link.DisposeAsync().AsTask()));
            if (_start is not null) StartAll(links.Except(before.Peers));
        }
    }

    /// <summary>Starts all links, including those that are added later.</summary>
    /// <param name="started">Called for each link that is started, now or later.</param>
    public void Start(LoopRunner loops, Action<PeerLink> started)
    {
        lock (_gate)
        {
            _start = link =>
            {
                link.Start(loops);
                started(link);
            };
            StartAll(All);
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate) _isDisposed = true;
        foreach (var link in All) await link.DisposeAsync();
        await Task.WhenAll(_closing);
    }

    private void StartAll(IEnumerable<PeerLink> links)
    {
        foreach (var link in links) _start!(link);
    }

    private sealed record Snapshot(
        ImmutableArray<PeerLink> Peers, ImmutableArray<IReplicaLink> WithOwn,
        IReadOnlyDictionary<NodeId, string> Addresses);
}
