using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>The snapshots that a replica keeps for backups, by the ids of their cuts. Any thread.</summary>
internal sealed class ReplicaSnapshots(Replica replica) : IDisposable
{
    /// <summary>Each keeps files on the disk; none keeps anything else in memory.</summary>
    internal const int MaxKept = 16;

    /// <summary>
    /// Seconds that an unused snapshot is kept: longer than a client waits for a page before it asks another node.
    /// </summary>
    internal const int MaxIdle = 30;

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

    /// <returns>Why no snapshot was taken; null if one was.</returns>
    public string? Take(PeerRequest.Cut cut)
    {
        if (replica.TryRead(store => store.Snapshot()) is not { } snapshot) return $"{replica.Node} has stopped.";
        var isCurrent = snapshot.ConfigurationEpoch == cut.ConfigurationEpoch; // rule R81
        lock (_gate)
            if (isCurrent && Count < MaxKept && _kept.TryAdd(cut.Id, new(snapshot, replica.Requests)))
                return null;
        snapshot.Dispose();
        return isCurrent
            ? $"{replica.Node} already keeps snapshots for {MaxKept} backups."
            : $"{replica.Node} is in another configuration of the cluster.";
    }

    public PeerReply Read(PeerRequest.Page request) => Read(request.Snapshot, (snapshot, isBusy) =>
        ReplicaPage.Read(snapshot, runs: null, request) with { IsBusy = isBusy });

    public PeerReply Read(PeerRequest.Block request) => Read(request.Snapshot, (snapshot, isBusy) =>
        new SnapshotBlock(snapshot, request).Read() with { IsBusy = isBusy });

    /// <param name="read">Also learns whether the replica has served clients since the last read.</param>
    private PeerReply Read(long id, Func<IStoreSnapshot, bool, PeerReply> read)
    {
        Kept? kept;
        bool isBusy;
        lock (_gate)
        {
            if (!_kept.TryGetValue(id, out kept)) return Lost;
            isBusy = kept.Requests != replica.Requests;
            (kept.Requests, kept.Idle) = (replica.Requests, 0);
        }
        if (kept.Snapshot.IsSpaceNeeded) Release(id);
        var page = replica.TryRead(_ => read(kept.Snapshot, isBusy));
        return page is not null && kept.Snapshot.IsOpen ? page : Lost;
    }

    public void Release(long id)
    {
        Kept? kept;
        lock (_gate) _kept.Remove(id, out kept);
        kept?.Snapshot.Dispose();
    }

    /// <summary>Called once a second: drops what is unused, or takes space that is needed.</summary>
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

    private KeyValuePair<long, Kept>[] All()
    {
        lock (_gate) return [.. _kept];
    }

    private sealed class Kept(IStoreSnapshot snapshot, int requests)
    {
        /// <summary>Seconds since it was last read.</summary>
        public int Idle;

        public IStoreSnapshot Snapshot => snapshot;

        /// <summary><see cref="Replica.Requests"/> when it was last read.</summary>
        public int Requests { get; set; } = requests;
    }
}
