using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.TestKit.Stores;

/// <summary>A store whose next commit can be blocked, or whose disk can fail.</summary>
internal sealed class GatedStore(MemoryStore inner) : IAcceptorStore
{
    private readonly ManualResetEventSlim _open = new(true);
    private int _commits;
    private int _scanned;

    public bool Fails { get; set; }

    public bool FailsReads { get; set; }

    /// <summary>A read that fails does so because of damage.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Called before each read of the changes, which it may block or fail.</summary>
    public Action? ReadingChanges { get; set; }

    /// <summary>The number of commits started.</summary>
    public int Commits => Volatile.Read(ref _commits);

    public StoreIdentity Identity => inner.Identity;

    public ClusterConfiguration? Configuration => inner.Configuration;

    public int Level => inner.Level;

    public ReplicaState State => inner.State;

    public long LastChange => inner.LastChange;

    public string? Loss => inner.Loss;

    public string? Objection => inner.Objection;

    public DiskRoom Room
    {
        get => inner.Room;
        set => inner.Room = value;
    }

    public IReadOnlyCollection<PeerStart> Peers => inner.Peers;

    public long ErasedUpTo => inner.ErasedUpTo;

    public long Count => inner.Count;

    public long DiskBytes => inner.DiskBytes;

    public void Block() => _open.Reset();

    public void Unblock() => _open.Set();

    public Register? Read(Key key) => FailsReads ? throw ReadFailed() : inner.Read(key);

    public bool IsKnownToHold(Key key, Ballot accepted, long epoch) =>
        inner.IsKnownToHold(key, accepted, epoch);

    public void Commit(StoreBatch batch)
    {
        Interlocked.Increment(ref _commits);
        _open.Wait();
        if (Fails) throw new StoreException("sync failed");
        inner.Commit(batch);
    }

    public long Progress(NodeId peer, Guid peerDisk) => inner.Progress(peer, peerDisk);

    public IReadOnlyList<ChangedKey> Changes(long since, int limit)
    {
        ReadingChanges?.Invoke();
        return FailsReads ? throw ReadFailed() : inner.Changes(since, limit);
    }

    /// <summary>The rows that scans have returned.</summary>
    public int Scanned => Volatile.Read(ref _scanned);

    public IReadOnlyList<Key> Scan(KeySpan span, bool descending, int limit)
    {
        var keys = inner.Scan(span, descending, limit);
        Interlocked.Add(ref _scanned, keys.Count);
        return keys;
    }

    public IStoreSnapshot Snapshot() => inner.Snapshot();

    public Floor? HighestOfAll => inner.HighestOfAll;

    public RangeDigest Digest(string? after, string? upTo) => inner.Digest(after, upTo);

    public StoredCopy ReadCopy(Key key) => inner.ReadCopy(key);

    public void Dispose()
    {
        _open.Set();
        inner.Dispose();
        _open.Dispose();
    }

    private StoreException ReadFailed() => new("read failed") { IsDamage = IsDamaged };
}
