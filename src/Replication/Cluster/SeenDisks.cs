using OrleansKv.Consensus;
using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// What this replica remembers of each peer's disk: its latest boot, and the highest change number that it is known to
/// have synced (rules R37 to R39). A disk that later reports less has lost data, or is an old copy.
/// </summary>
/// <remarks>
/// A peer's boot is stored before any frame from that boot is accepted. Change numbers piggyback on the next commit, so
/// that they cost no sync of their own.
/// <para>
/// The store has one record for each peer. While a peer's disk is being replaced, that record keeps describing the old
/// disk, in case the replacement is canceled, and the new disk is remembered only in memory (rule R170).
/// </para>
/// </remarks>
internal sealed class SeenDisks
{
    private readonly Replica _replica;
    private readonly Lock _gate = new();
    private volatile Entry[] _entries;

    /// <summary>The configuration that is stored, or is being stored. Guarded by <see cref="_gate"/>.</summary>
    private ClusterConfiguration? _configuration;

    public SeenDisks(Replica replica)
    {
        _replica = replica;
        _configuration = replica.Store.Configuration;
        _entries = [.. replica.Store.Peers.Select(peer => new Entry(peer) { IsStored = true })];
        replica.Committing += AddTo;
    }

    /// <summary>Whether a peer's change number has risen since it was last stored.</summary>
    public bool IsDirty => _entries.Any(entry => entry.IsDirty);

    /// <summary>The record of the peer's disk; null if this node has never seen the peer.</summary>
    public PeerStart? Of(NodeId peer) => Find(peer)?.Value;

    /// <summary>What is known of the given disk of the peer, even if it is being replaced; null if nothing.</summary>
    public PeerStart? Of(NodeId peer, Guid? disk) => Find(peer, disk)?.Value;

    /// <summary>
    /// Whether this node has recorded the given disk and its latest boot for the peer. The record is durable, unless
    /// this node has no vote or the disk is still replacing another.
    /// </summary>
    public bool IsKnown(NodeId peer, Guid disk, StartHistory starts) =>
        Find(peer) is { IsStored: true } entry && entry.Value.Disk == disk
        && entry.Value.Boot == starts.Boot && entry.Value.Start == starts.Current.Id;

    /// <summary>
    /// Explains how a peer disk's boot history conflicts with what this replica remembers of that disk; null if there
    /// is no conflict, or nothing is remembered.
    /// </summary>
    public string? Contradiction(NodeId peer, Guid disk, StartHistory starts) =>
        Of(peer, disk) is { } seen ? starts.Contradicts(seen) : null;

    /// <summary>Identifies the sender of a frame by its stamp, and notes the sender's change number.</summary>
    /// <returns>The sender; null if this boot of the sender is unknown, and the frame must be dropped.</returns>
    public NodeId? Saw(FrameStamp stamp)
    {
        foreach (var entry in _entries)
        {
            if (entry.Start != stamp.Start || !entry.IsStored) continue;
            entry.Raise(stamp.Change);
            return entry.Node;
        }
        return null;
    }

    /// <summary>Records the latest boot of a peer's disk, unless that contradicts what is known.</summary>
    /// <param name="isDurable">
    /// Whether to store the boot. A non-voter keeps it in memory, and leaves its folder untouched.
    /// </param>
    /// <returns>A task that completes when the boot is on disk.</returns>
    /// <exception cref="IOException">The replica's queue is full, or the replica has stopped.</exception>
    public async Task AdmitAsync(NodeId peer, Guid disk, StartHistory starts, bool isDurable)
    {
        if (IsKnown(peer, disk, starts)) return;
        Entry? admitted = null;
        if (isDurable)
            await _replica.AmendAsync(batch =>
            {
                if (Replace() is not { } entry) return;
                batch.Peers.RemoveAll(other => other.Node == peer);
                batch.Peers.Add(entry.MarkStored());
            });
        else
            Replace();
        if (admitted is not null) admitted.IsStored = true;

        // Runs on the writer thread, so that no commit stores the older boot after the newer one.
        Entry? Replace()
        {
            lock (_gate)
            {
                // Recording the boot of a disk that was rolled back would destroy the evidence of that (rule R37).
                if (Contradiction(peer, disk, starts) is not null) return null;
                var known = Find(peer, disk);
                var seen = Math.Max(known?.Value.Seen ?? 0, starts.Current.Recovered);
                admitted = known?.Start == starts.Current.Id
                    ? known
                    : new(new(peer, disk, starts.Boot, starts.Current.Id, seen));
                admitted.Replaced = FindReplaced(peer, disk);
                _entries = [.. _entries.Where(entry => entry.Node != peer), admitted];
                return admitted;
            }
        }
    }

    /// <summary>Adds to a commit the peers' change numbers that have risen since they were last stored.</summary>
    public void AddTo(StoreBatch batch)
    {
        foreach (var entry in _entries)
            if (entry.IsDirty && !batch.HasPeer(entry.Node))
                batch.Peers.Add(entry.MarkStored());
    }

    /// <summary>
    /// Adds the records of all peers to the commit of a new configuration. A node without a vote has kept them only in
    /// memory. If the configuration ends a replacement, only the disk that it names is remembered.
    /// </summary>
    public void AddAllTo(StoreBatch batch, ClusterConfiguration configuration)
    {
        lock (_gate)
        {
            _configuration = configuration;
            _entries = [.. _entries.Select(entry => Find(entry.Node, configuration.DiskOf(entry.Node)) ?? entry)];
            foreach (var entry in _entries)
            {
                entry.Replaced = FindReplaced(entry.Node, entry.Disk);
                batch.Peers.RemoveAll(other => other.Node == entry.Node);
                batch.Peers.Add(entry.MarkStored());
            }
        }
    }

    /// <summary>Finds the record of the peer's disk among the old voters, unless that is the given disk.</summary>
    private Entry? FindReplaced(NodeId peer, Guid disk)
    {
        var old = _configuration?.Voters.FirstOrDefault(voter => voter.Node == peer)?.DiskId;
        return old == disk ? null : Find(peer, old);
    }

    private Entry? Find(NodeId peer, Guid? disk) => Find(peer) switch
    {
        { } entry when entry.Disk == disk => entry,
        { Replaced: { } replaced } when replaced.Disk == disk => replaced,
        _ => null,
    };

    private Entry? Find(NodeId peer)
    {
        foreach (var entry in _entries)
            if (entry.Node == peer)
                return entry;
        return null;
    }

    private sealed class Entry(PeerStart start)
    {
        private long _seen = start.Seen;
        private long _stored = start.Seen;
        private volatile bool _isStored;

        public NodeId Node => start.Node;

        public Guid Disk => start.Disk;

        public Guid Start => start.Start;

        /// <summary>The record of the disk that this one is replacing, which is stored instead; usually null.</summary>
        public Entry? Replaced { get; set; }

        public PeerStart Value => start with { Seen = Volatile.Read(ref _seen) };

        /// <summary>Whether the peer's boot is recorded, even if its latest change number is not.</summary>
        public bool IsStored
        {
            get => _isStored;
            set => _isStored = value;
        }

        public bool IsDirty => _isStored && Volatile.Read(ref _seen) > Volatile.Read(ref _stored);

        public void Raise(long change)
        {
            for (var seen = Volatile.Read(ref _seen); change > seen;)
                seen = Interlocked.CompareExchange(ref _seen, change, seen);
        }

        /// <summary>
        /// Returns the record for the next commit, and already marks it as stored. That is safe because a failed commit
        /// ends the process.
        /// </summary>
        public PeerStart MarkStored()
        {
            var value = Value;
            Volatile.Write(ref _stored, value.Seen);
            return Replaced?.Value ?? value;
        }
    }
}
