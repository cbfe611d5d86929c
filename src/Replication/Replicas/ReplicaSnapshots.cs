using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>The snapshots that a replica keeps for backups and snapshot listings, by id. Thread-safe.</summary>
internal sealed class ReplicaSnapshots(Replica replica) : IDisposable
{
    /// <summary>
    /// The most snapshots for backups. Each keeps files on the disk from being deleted, but holds no data in memory.
    /// </summary>
    internal const int MaxKept = 16;

    /// <summary>The most snapshots for all non-admin callers together. The rest are reserved for admins.</summary>
    internal const int MaxNonAdmin = 12;

    /// <summary>The most snapshots for one non-admin token, which leaves room for other tokens.</summary>
    internal const int MaxPerCaller = 4;

    /// <summary>
    /// Seconds that an unused snapshot is kept: longer than a client waits for a page before it asks another node.
    /// </summary>
    internal const int MaxIdle = 30;

    /// <summary>
    /// The most snapshot listings in progress. It is high because a client may stop reading without saying so, and
    /// because listings share their snapshots. Non-admin callers may use 75% of it together, and 25% each.
    /// </summary>
    internal const int MaxListings = 4096;

    /// <summary>
    /// Seconds that a snapshot is kept after the last page of a listing, in case the response was lost.
    /// </summary>
    internal const int Linger = 10;

    private readonly Lock _gate = new();
    private readonly Dictionary<long, Kept> _kept = [];

    public int Count
    {
        get
        {
            lock (_gate) return _kept.Count;
        }
    }

    private PeerReply.Snapshot Lost => new(
        $"{replica.Node} no longer has the snapshot: it was restarted, needed the space on its disk, or was not asked "
        + $"for {MaxIdle} s.");

    /// <summary>Takes a snapshot of the store, and keeps it under the request's id.</summary>
    /// <returns>Why no snapshot was taken; null if one was.</returns>
    public string? Take(PeerRequest.Cut cut)
    {
        if (replica.TryRead(store => store.Snapshot()) is not { } snapshot) return $"{replica.Node} has stopped.";

        // Snapshots from different configurations need not form a majority of either, and could miss a write (R81).
        var isCurrent = snapshot.ConfigurationEpoch == cut.ConfigurationEpoch;
        string? refusal;
        lock (_gate)
        {
            refusal = isCurrent ? NoRoomFor(cut.Id) : $"{replica.Node} is in another configuration of the cluster.";
            if (refusal is null) _kept.Add(cut.Id, new(new(snapshot), replica.Requests));
        }
        if (refusal is not null) snapshot.Dispose();
        return refusal;
    }

    /// <summary>Takes one snapshot for several listings, and keeps it under each id within the limits.</summary>
    /// <returns>Why no snapshot was taken; null if one was.</returns>
    public string? TakeShared(PeerRequest.AlignedCut cut)
    {
        if (replica.TryRead(store => store.Snapshot()) is not { } snapshot) return $"{replica.Node} has stopped.";
        var shared = new Shared(snapshot) { Users = 1 };
        try
        {
            // A later change may be on this replica alone. A new configuration is a change too (rule R201).
            if (snapshot.LastChange != cut.LastChange) return $"{replica.Node} has stored more since it was aligned.";
            if (Count >= MaxListings)
                foreach (var (id, _) in All().Where(pair => pair.Value.IsFinished))
                    Release(id);
            lock (_gate)
                foreach (var id in cut.Ids.Where(id => !_kept.ContainsKey(id) && HasRoomForListing(id)))
                    _kept.Add(id, new(shared, replica.Requests) { IsListing = true });
            return null;
        }
        finally
        {
            shared.Leave();
        }
    }

    public bool Has(long id)
    {
        lock (_gate) return _kept.ContainsKey(id);
    }

    /// <summary>Keeps a listing's snapshot, although its page was read from another replica.</summary>
    public void Renew(PeerRequest.Renew request)
    {
        lock (_gate)
        {
            if (!_kept.TryGetValue(request.Id, out var kept) || !kept.IsListing) return;
            kept.IsFinished = request.IsFinished;
            kept.Idle = request.IsFinished ? MaxIdle - Linger : 0;
        }
    }

    public PeerReply Read(PeerRequest.Page request) => Read(request.Snapshot, (snapshot, isBusy) =>
        ReplicaPage.Read(snapshot, runs: null, request) with { IsBusy = isBusy });

    public PeerReply Read(PeerRequest.Block request) => Read(request.Snapshot, (snapshot, isBusy) =>
        new SnapshotBlock(snapshot, request).Read() with { IsBusy = isBusy });

    /// <param name="read">
    /// Reads the snapshot. Its second argument is whether the replica has served requests since the last read.
    /// </param>
    private PeerReply Read(long id, Func<IStoreSnapshot, bool, PeerReply> read)
    {
        Kept? kept;
        bool isBusy;
        lock (_gate)
        {
            if (!_kept.TryGetValue(id, out kept)) return Lost;
            isBusy = kept.Requests != replica.Requests;
            kept.Requests = replica.Requests;
            kept.Idle = 0;
        }
        if (kept.Snapshot.IsSpaceNeeded) Release(id);
        var page = replica.TryRead(_ => read(kept.Snapshot, isBusy));

        // A snapshot that was closed during the read may have returned too few rows (rule R84).
        return page is not null && kept.Snapshot.IsOpen ? page : Lost;
    }

    public void Release(long id)
    {
        Kept? kept;
        lock (_gate) _kept.Remove(id, out kept);
        kept?.Shared.Leave();
    }

    /// <summary>Releases snapshots that are idle, or whose disk space is needed. Called once a second.</summary>
    public void Tick()
    {
        foreach (var (id, kept) in All())
            if (Interlocked.Increment(ref kept.Idle) > MaxIdle || kept.Snapshot.IsSpaceNeeded)
                Release(id);
    }

    public void Dispose()
    {
        foreach (var (id, _) in All()) Release(id);
    }

    private string? NoRoomFor(long id)
    {
        if (_kept.ContainsKey(id)) return $"{replica.Node} has already taken this snapshot.";
        var backups = _kept.Where(pair => !pair.Value.IsListing).Select(pair => pair.Key).ToList();
        if (backups.Count >= MaxKept) return $"{replica.Node} already keeps snapshots for {MaxKept} backups.";
        if (!CutIds.IsNonAdmin(id)) return null;
        if (backups.Count(other => CutIds.HaveSameCaller(id, other)) >= MaxPerCaller)
            return $"{replica.Node} already keeps {MaxPerCaller} snapshots for this token.";
        return backups.Count(CutIds.IsNonAdmin) >= MaxNonAdmin
            ? $"{replica.Node} already keeps {MaxNonAdmin} snapshots for tokens without the role 'admin'."
            : null;
    }

    private bool HasRoomForListing(long id)
    {
        if (_kept.Count < MaxListings / 4) return true;
        var open = _kept.Where(pair => pair.Value is { IsListing: true, IsFinished: false })
            .Select(pair => pair.Key).ToList();
        if (open.Count >= MaxListings) return false;
        return !CutIds.IsNonAdmin(id)
            || (open.Count(CutIds.IsNonAdmin) < MaxListings * 3 / 4
                && open.Count(other => CutIds.HaveSameCaller(id, other)) < MaxListings / 4);
    }

    private KeyValuePair<long, Kept>[] All()
    {
        lock (_gate) return [.. _kept];
    }

    /// <summary>The use of a snapshot by one backup or listing.</summary>
    private sealed class Kept
    {
        /// <summary>Seconds since the snapshot was last read.</summary>
        public int Idle;

        public Kept(Shared shared, int requests)
        {
            Shared = shared;
            Requests = requests;
            Interlocked.Increment(ref shared.Users);
        }

        public Shared Shared { get; }

        public IStoreSnapshot Snapshot => Shared.Snapshot;

        public bool IsListing { get; init; }

        /// <summary>Whether the last page of the listing has been read.</summary>
        public bool IsFinished { get; set; }

        /// <summary>The value of <see cref="Replica.Requests"/> when the snapshot was last read.</summary>
        public int Requests { get; set; }
    }

    /// <summary>A snapshot that is closed when its last user leaves.</summary>
    private sealed class Shared(IStoreSnapshot snapshot)
    {
        public int Users;

        public IStoreSnapshot Snapshot => snapshot;

        public void Leave()
        {
            if (Interlocked.Decrement(ref Users) == 0) snapshot.Dispose();
        }
    }
}
