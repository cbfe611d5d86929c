using System.Collections.Concurrent;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Watching;

/// <summary>
/// The changes of the other replicas, read once for all watchers while the local disk is full. This replica then
/// rejects new values, so its own feed does not show them (rule R142).
/// </summary>
/// <remarks>
/// Ending the watch instead would not help an embedded store or a client with one address: they cannot fail over.
/// </remarks>
internal sealed class PeerFeeds(
    IAcceptorStore own, ReplicaSet replicas, OperationClock clock, SettlingReader settling, CoalescedReads reads,
    CancellationToken stop)
{
    /// <summary>Milliseconds between two polls of a watcher. A page is requested at most twice as often.</summary>
    public const int Pause = 40;

    /// <summary>Cached pages, first in, first out; a watcher that is further behind asks again.</summary>
    private const int MaxPages = 64;

    /// <summary>
    /// The most concurrent requests to peers: few enough that their pages stay cached until the watchers poll again.
    /// </summary>
    private const int MaxRequests = MaxPages / 4;

    private readonly Lock _gate = new();
    private readonly Queue<PeerPage> _pages = new();
    private readonly HashSet<(NodeId Peer, long Since)> _requested = [];

    /// <summary>The peers that watchers must follow; empty unless this replica's disk is full.</summary>
    public IReplicaLink[] Needed => own.Room < DiskRoom.Full
        ? []
        : [.. replicas.Links.Skip(1).Where(link => link is { IsVoting: true, IsFilling: false })];

    /// <summary>
    /// Returns a cached page of a peer's changes. It never waits, so a silent peer does not delay the changes of the
    /// others.
    /// </summary>
    /// <returns>A page that reaches beyond the token. If null, one is requested: try again after a pause.</returns>
    public PeerPage? Poll(IReplicaLink peer, WatchToken token)
    {
        var position = token.Positions[peer.Node];
        lock (_gate)
        {
            if (_pages.LastOrDefault(Continues) is { } cached) return cached;
            if (_requested.Count == MaxRequests || !_requested.Add((peer.Node, position))) return null;
        }
        _ = CacheAsync(peer, position, token.ConfigurationEpoch);
        return null;

        bool Continues(PeerPage page) => page.Peer == peer && page.ConfigurationEpoch == token.ConfigurationEpoch
            && page.Since <= position && position < page.End;
    }

    /// <summary>Requests a page of a peer's changes after a change number.</summary>
    /// <returns>Null if the peer has stored nothing since, or does not answer.</returns>
    public async Task<PeerPage?> ReadAsync(IReplicaLink peer, long since, long configuration)
    {
        var request = new PeerRequest.Changes(since, Limits.PageKeys) { ConfigurationEpoch = configuration };
        return await peer.AskAsync(request, replicas) is PeerReply.Changes { Keys: [_, ..] changes }
            ? new(peer, configuration, since, changes, own.LastChange)
            : null;
    }

    /// <returns>
    /// A read ticket of <see cref="CoalescedReads"/>. Reads after it show this change or a newer one, unless the change
    /// can no longer be chosen.
    /// </returns>
    public Task<long> WaitForTicketAsync(PeerPage page, ChangedKey changed)
    {
        return page.Tickets.GetOrAdd(changed.Change, _ => RunAsync());

        async Task<long> RunAsync()
        {
            await settling.WaitForMajorityAsync(page.Peer, changed, stop);
            return reads.Ticket;
        }
    }

    private async Task CacheAsync(IReplicaLink peer, long since, long configuration)
    {
        if (await ReadAsync(peer, since, configuration) is { } page)
            lock (_gate)
            {
                if (_pages.Count == MaxPages) _pages.Dequeue();
                _pages.Enqueue(page);
            }
        await clock.PauseAsync(Pause / 2, CancellationToken.None);
        lock (_gate) _requested.Remove((peer.Node, since));
    }
}

/// <summary>The rows that a peer has stored after one of its change numbers; at least one.</summary>
/// <param name="OwnChange">This replica's last change number when the page arrived.</param>
internal sealed record PeerPage(
    IReplicaLink Peer, long ConfigurationEpoch, long Since, IReadOnlyList<ChangedKey> Changes, long OwnChange)
{
    public long End => Changes[^1].Change;

    /// <summary>The results of <see cref="PeerFeeds.WaitForTicketAsync"/>, by change number.</summary>
    public ConcurrentDictionary<long, Task<long>> Tickets { get; } = new();
}
