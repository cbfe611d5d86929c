using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.CatchUp;

/// <summary>
/// Runs a catch-up loop for each peer, as soon as the peer's disk is identified. Catch-up also fills a new disk, from
/// one peer at a time, so that each record is fetched only once.
/// </summary>
internal sealed class CatchUpService(
    PeerLinks links, Replica replica, KeyMaintenance store, ReplicaSet replicas, ITermSource terms,
    OperationClock clock, Voters voters, CatchUpPace pace)
{
    private readonly PeerCatchUp?[] _peers = new PeerCatchUp?[NodeId.Last + 1];
    private readonly List<Task> _running = [];
    private readonly FillRate _rate = new(clock.Time);
    private volatile bool _isFilled;

    /// <summary>
    /// Whether this replica has everything that its peers had stored one catch-up interval ago. Unreachable and slow
    /// peers are ignored.
    /// </summary>
    public bool IsCaughtUp => HasCaughtUpWith(replicas.Quorum.Members - replicas.Avoided);

    /// <summary>Whether this replica is caught up, and no pull in progress has a large backlog.</summary>
    public bool IsCurrent => IsCaughtUp
        && !links.All.Any(link => For(link.Node) is { HasBacklog: true } && !replicas.Avoids(link));

    /// <inheritdoc cref="SortedCopy.PageRows"/>
    public int PageRows { get; set; } = Limits.PageKeys;

    /// <summary>
    /// Whether this replica has yet to catch up with the old voters. Until then it should not promise a ballot for all
    /// keys: it would reject the entries that it has missed, and each would have to be proposed again. Slow voters are
    /// ignored, since their reads may hang forever.
    /// </summary>
    public bool IsBehind =>
        IsFilling || !HasCaughtUpWith(replicas.Quorum.Old.Counted - replicas.Avoided);

    /// <summary>Whether this replica has missed so little that a seal would cause few repairs.</summary>
    public bool MayBeSealed => IsCurrent && !IsBehind;

    /// <summary>
    /// Whether this disk was added to the cluster and has not caught up yet. Such a node votes, but owns no keys,
    /// serves no watches and erases nothing. A restart recognizes this state, because only a caught-up disk is ever
    /// sealed.
    /// </summary>
    public bool IsFilling
    {
        get
        {
            if (_isFilled || voters.Voting is not { } configuration) return false;
            var quorum = replicas.Quorum;
            var isNew = configuration.Find(replicas.Self) is { Joined: > 1 } && replica.Store.State.Seal.IsNone;
            var voting = (replicas.Where(link => link.IsVoting) - replicas.Avoided)
                & quorum.Old.Counted;
            if (!isNew || (quorum.Old.HasMajority(voting) && IsUpToDateWith(voting))) _isFilled = true;
            return !_isFilled;
        }
    }

    /// <summary>How far the disk is filled; null when it is not being filled.</summary>
    public FillStatus? Fill
    {
        get
        {
            if (!IsFilling) return null;
            var records = replica.Store.Count;
            var left = links.All.Where(link => link.IsVoting).Max(Remaining);
            return new(records, pace.FetchedBytes, left, _rate.SecondsFor(left, records));
        }
    }

    /// <inheritdoc cref="FillRate.Note"/>
    public void Tick() => _rate.Note(replica.Store.Count);

    /// <summary>The catch-up from this peer; null until it starts.</summary>
    public PeerCatchUp? For(NodeId node) => Volatile.Read(ref _peers[node.Number]);

    /// <summary>Catches up from a peer until its link is closed.</summary>
    public void Follow(
        PeerLink link, LoopRunner loops, Func<Func<Task>, Task> runInBackground, CancellationToken cancellation)
    {
        lock (_running)
        {
            _running.RemoveAll(running => running.IsCompletedSuccessfully);
            _running.Add(runInBackground(
                () => loops.RunAsync($"catching up with {link.Node}", stop => RunAsync(link, stop), cancellation)));
        }
    }

    /// <summary>Completes when all catch-up loops have ended. Call it only after the last link was started.</summary>
    public Task EndedAsync()
    {
        lock (_running) return Task.WhenAll(_running);
    }

    private async Task RunAsync(PeerLink link, CancellationToken cancellation)
    {
        while (!cancellation.IsCancellationRequested && !link.IsClosed)
        {
            if (voters.HasVote && voters.VotingDisk(link.Node) is { } disk)
            {
                var peer = new PeerCatchUp(
                    link, disk, () => StatusOf(link, disk), replica, store.RepairAsync, replicas, terms, clock, pace)
                {
                    HasTurn = () => HasTurn(link.Node),
                    IsPostponed = () => IsJoining(link.Node) && BeginsSorted(link) && replica.Store.IsMostlySorted,
                    BeginsSorted = () => BeginsSorted(link),
                    PageRows = PageRows,
                };
                Volatile.Write(ref _peers[link.Node.Number], peer);
                try
                {
                    await peer.RunAsync(
                        () => !link.IsClosed && voters.HasVote && voters.Configuration!.HasMember(link.Node, disk),
                        cancellation);
                }
                finally
                {
                    Interlocked.CompareExchange(ref _peers[link.Node.Number], null, peer);
                }
            }
            await clock.PauseAsync(clock.Timing.Ping, cancellation);
        }
    }

    /// <summary>
    /// The peer's last status; null if it may have come from a disk other than the given one. The link keeps a replaced
    /// disk's status until the new disk answers a ping. Pulling up to the old disk's last change number would skip
    /// changes that the new disk has yet to make (rule R141).
    /// </summary>
    private PeerStatus? StatusOf(PeerLink link, Guid disk)
    {
        if (link.Status is not { } status || voters.Seen.Of(link.Node) is not { } shown) return null;
        var isReachedByDisk = shown.Disk == disk && status.LastChange <= shown.Seen;
        if (!isReachedByDisk) return null;

        // A starting peer may yet turn out to be a non-voter, so its clear epoch must not be adopted (rule R172).
        return status.HasVote ? status : status with { Epoch = ReplicaState.Initial.Epoch };
    }

    /// <summary>
    /// Whether catch-up may pull from this peer now. A new disk is filled from one peer at a time: old voters first,
    /// and slow ones last among them. The order depends on this node, so that two new disks begin with different peers.
    /// </summary>
    private bool HasTurn(NodeId peer)
    {
        if (!IsFilling) return true;
        var old = replicas.Quorum.Old.Counted;
        var before = replicas.Where(link => link.IsVoting && Rank(link.Node).CompareTo(Rank(peer)) < 0);
        return IsUpToDateWith(before & old);

        (bool, bool, int, NodeId) Rank(NodeId node) => (
            !old.Contains(node), replicas.Slow.Contains(node),
            (node.Number + replicas.Self.Number) % old.Count, node);
    }

    /// <summary>
    /// Whether the peer's disk is joining the cluster. Catch-up skips such a peer for now, and compares digests with it
    /// afterward. Meanwhile, every chosen entry is on a majority of the old voters.
    /// </summary>
    private bool IsJoining(NodeId peer) => voters.Voting is { IsJoint: true } change && change.NewDisks.Contains(peer);

    /// <summary>
    /// Whether catch-up from a peer begins with a copy in key order, as it does if either disk joined after the cluster
    /// was formed. Founding voters need none: they have followed each other from the start. A voter with a full disk
    /// also pulls in change order, where it can skip values to reach the deletions.
    /// </summary>
    private bool BeginsSorted(PeerLink peer) => peer.IsConnected
        && voters.Configuration is { } known
        && (known.Find(replicas.Self)?.Joined > 1 || known.Find(peer.Node)?.Joined > 1)
        && (IsFilling || replica.Store.Room < DiskRoom.Full);

    private bool HasCaughtUpWith(NodeSet peers) =>
        IsUpToDateWith(peers & replicas.Where(link => link.IsReachable));

    private bool IsUpToDateWith(NodeSet peers) =>
        peers.Where(node => node != replicas.Self && For(node) is not { IsCaughtUp: true }).IsEmpty;

    /// <summary>
    /// Estimates how many of a peer's records this disk still lacks; null if unknown. Updates of keys that this disk
    /// already has are not counted, because they are either few or never-ending.
    /// </summary>
    private long? Remaining(PeerLink link)
    {
        if (link.Status is not { } known) return null;
        var missing = Math.Max(0, known.Keys - (replica.Store.Keys ?? replica.Store.Count));
        return Math.Min(missing, For(link.Node)?.Lag ?? missing);
    }
}
