using OrleansKv.Replication.Peers;
using OrleansKv.Replication.Replicas;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Cluster;

/// <summary>
/// What this replica remembers of each peer's disk: its latest boot, and the highest change number that it is known to
/// have synced (rules R37 to R39). A disk that later reports less has lost data, or is an old copy.
/// </summary>
/// <remarks>
/// A start is on disk before any of its frames is accepted. The numbers are stored with the next commit, whatever that
/// is for, so that they cost no sync of their own.
/// </remarks>
internal sealed class SeenDisks
{
    private readonly Replica _replica;
    private readonly Lock _gate = new();
    private volatile Entry[] _entries;

    public SeenDisks(Replica replica)
    {
        _replica = replica;
        _entries = [.. replica.Store.Peers.Select(peer => new Entry(peer) { IsStored = true })];
        replica.Committing += AddTo;
    }

    /// <summary>Whether a peer's change number has risen since it was last stored.</summary>
    public bool IsDirty => _entries.Any(entry => entry.IsDirty);

    /// <summary>What is known of the peer's disk; null if it was never met.</summary>
    public PeerStart? Of(NodeId peer) => Find(peer)?.Value;

    /// <summary>
    /// Whether this node has recorded the given disk and its latest boot for the peer. The record is durable, unless
    /// this node has no vote.
    /// </summary>
    public bool IsKnown(NodeId peer, Guid disk, StartHistory starts) =>
        Find(peer) is { IsStored: true } entry && entry.Value.Disk == disk
        && entry.Value.Boot == starts.Boot && entry.Value.Start == starts.Current.Id;

    /// <summary>
    /// Explains how a peer disk's boot history conflicts with what this replica remembers of that disk; null if there
    /// is no conflict, or nothing is remembered.
    /// </summary>
    public string? Contradiction(NodeId peer, Guid disk, StartHistory starts) =>
        Of(peer) is { } seen && seen.Disk == disk ? starts.Contradicts(seen) : null;

    /// <summary>Identifies the sender of a frame by its stamp, and notes the sender's change number.</summary>
    /// <returns>The sender; null if its start is not recorded here, in which case the frame must be ignored.</returns>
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
    /// Whether to store the start. A node without a vote keeps it in memory, and leaves its folder untouched.
    /// </param>
    /// <returns>Completes when the start is on disk.</returns>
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

        // On the thread of the writer, so that a commit never takes the older start after the newer one.
        Entry? Replace()
        {
            lock (_gate)
            {
                // Recording the start of a disk that went backward would destroy the evidence against it (rule R37).
                if (Contradiction(peer, disk, starts) is not null) return null;
                var known = _entries.FirstOrDefault(entry => entry.Node == peer);
                var isSame = known is not null && known.Value.Disk == disk;
                if (isSame && known!.Start == starts.Current.Id) return admitted = known;
                var seen = Math.Max(isSame ? known!.Value.Seen : 0, starts.Current.Recovered);
                admitted = new(new(peer, disk, starts.Boot, starts.Current.Id, seen));
                _entries = [.. _entries.Where(entry => entry != known), admitted];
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
    /// Adds the records of all peers to a commit. A node without a vote has kept them only in memory.
    /// </summary>
    public void AddAllTo(StoreBatch batch)
    {
        foreach (var entry in _entries)
        {
            batch.Peers.RemoveAll(other => other.Node == entry.Node);
            batch.Peers.Add(entry.MarkStored());
        }
    }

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

        public Guid Start => start.Start;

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
            return value;
        }
    }
}
