using OrleansKv.Consensus;
using OrleansKv.Replication.Cluster;
using OrleansKv.Replication.Peers;
using OrleansKv.Storage;

namespace OrleansKv.Simulation.Shells;

/// <summary>A disk that keeps what was synced, across the lives of the processes on it.</summary>
internal sealed class SimulatedDisk(ShellWorld world, NodeId node)
{
    private readonly List<MemoryStore> _versions = [];
    private StoreBatch? _unsynced;

    public MemoryStore Content { get; private set; } = New(world, node);

    /// <summary>What it held after each commit; only where disks go backward.</summary>
    public IReadOnlyList<MemoryStore> Versions => _versions;

    /// <summary>It was restored from an older version, or is a copy: it must not vote any more.</summary>
    public bool WentBackward { get; private set; }

    /// <summary>What its node must know of the other disks, by the rules.</summary>
    public RememberedDisks Remembered { get; } = new();

    /// <summary>Milliseconds that each sync takes longer.</summary>
    public long HangsFor { get; set; }

    /// <summary>Milliseconds that each fetch and each scan takes.</summary>
    public long ReadTime { get; set; }

    /// <summary>Whether every request has to fetch its row.</summary>
    public bool HasNoCache { get; set; }

    /// <summary>Keys that are not in memory. The run fails if a request reads one before it was fetched.</summary>
    public HashSet<Key> ColdKeys { get; } = [];

    /// <summary>Called when a commit begins.</summary>
    public Action<StoreBatch>? Writing { get; set; }

    public Guid Id => Content.Identity.DiskId;

    /// <summary>The next life's view of it, with the next boot number.</summary>
    public OpenedDisk Open(Func<Fiber> writer, Func<SeenDisks?> seen)
    {
        Content = Content.Restart(world.NewStart());
        Keep();
        return new(world, this, Content, writer, seen);
    }

    /// <summary>What the disk held that was lost last; null if none was.</summary>
    public MemoryStore? Former { get; private set; }

    /// <summary>An empty one takes its place.</summary>
    public void Lose() =>
        (Former, Content, _unsynced) = (Content, New(world, node), null);

    /// <summary>The disk that was lost or set aside last is found again.</summary>
    public void PutBack() => (Content, Former, _unsynced, WentBackward) = (Former!, null, null, false);

    /// <summary>A disk that must not vote takes its place, until <see cref="PutBack"/>.</summary>
    public void SetAsideFor(MemoryStore other)
    {
        Former = Content;
        Restore(other);
    }

    /// <summary>An older version takes its place, where no node could notice that before it has voted.</summary>
    public void PutInPlace(MemoryStore version) => Content = version.Copy();

    /// <summary>An older version of a disk takes its place.</summary>
    public void Restore(MemoryStore version) =>
        (Content, _unsynced, WentBackward) = (version.Copy(), null, true);

    /// <summary>The value in place: no promise, no tombstone, nothing of an older clear epoch.</summary>
    public (Ballot, Entry?) Shows(Key key) =>
        Content.Read(key) is { Entry: { IsTombstone: false } entry } row
            && entry.Epoch == ClearEpochs.Of(key, Content.State.Epoch)
            ? (row.Accepted, entry)
            : default;

    public void Write(StoreBatch batch, SeenDisks? seen)
    {
        _unsynced = batch;
        Writing?.Invoke(batch);
        Remembered.Write(world, seen);
    }

    public void Sync()
    {
        var batch = _unsynced!;
        _unsynced = null;
        var (state, configuration) = (Content.State, Content.Configuration);
        var after = batch.State ?? state;
        var swept = batch.Survivors is { } survivors ? world.Keys.Except(survivors) : [];
        var before = batch.Rows.Keys.Concat(swept).ToDictionary(key => key, key => (state, Content.Read(key)));
        if (WentBackward && batch.Rows.Count > 0)
            world.Fail(new Violation(batch.Rows.Keys.First(), $"{node} votes with a disk that went backward"));
        Content.Commit(batch);
        Remembered.Sync();
        Keep();
        foreach (var (key, was) in before)
            world.Witness.Stored(node, Id, key, was, (after, Content.Read(key)), Content.Configuration, configuration);
        if (batch.Configuration is { } formed) world.Witness.Formed(node, Content, formed);
    }

    /// <summary>A commit that was under way is there as a whole or not at all: its record was torn.</summary>
    public void Crash()
    {
        if (_unsynced is not null && world.Dice.Chance(0.5)) Sync();
        _unsynced = null;
    }

    private static MemoryStore New(ShellWorld world, NodeId node) =>
        new(node, world.NewGuid(), world.NewStart()) { Sweeps = world.Plan.ActsLarge, Level = world.Plan.FromLevel };

    private void Keep()
    {
        if (world.Plan.GoesBackward) _versions.Add(Content.Copy());
    }
}

/// <summary>One life's view of the disk: a commit takes a while, and the writer waits for it.</summary>
internal sealed class OpenedDisk(
    ShellWorld world, SimulatedDisk disk, MemoryStore content, Func<Fiber> writer, Func<SeenDisks?> seen)
    : IAcceptorStore
{
    public StoreIdentity Identity => content.Identity;

    public ClusterConfiguration? Configuration => content.Configuration;

    public int Level => content.Level;

    public ReplicaState State => content.State;

    public long LastChange => content.LastChange;

    public string? Loss => content.Loss;

    public string? Objection => content.Objection;

    public DiskRoom Room => content.Room;

    public IReadOnlyCollection<PeerStart> Peers => content.Peers;

    public long ErasedUpTo => content.ErasedUpTo;

    public long Count => content.Count;

    public long DiskBytes => content.DiskBytes;

    public Register? Read(Key key)
    {
        DemandFetched(key);
        return content.Read(key);
    }

    /// <summary>Only background work reads this way, and it may wait for the disk.</summary>
    public Register? ReadOnce(Key key) => content.Read(key);

    public bool IsInMemory(Key key)
    {
        if (disk.HasNoCache || disk.ColdKeys.Contains(key)) return false;
        return world.IsCalm || world.Plan.ColdRows == 0 || !world.Dice.Chance(world.Plan.ColdRows);
    }

    public void Fetch(Key key) => disk.ColdKeys.Remove(key);

    public bool IsKnownToHold(Key key, Ballot accepted, long epoch) =>
        content.IsKnownToHold(key, accepted, epoch);

    public Register? ReadToOverwrite(Key key, Ballot accepted, long epoch)
    {
        DemandFetched(key);
        return content.ReadToOverwrite(key, accepted, epoch);
    }

    public void Commit(StoreBatch batch)
    {
        disk.Write(batch, seen());
        writer().Wait(SyncTime() + disk.HangsFor);
        if (!world.IsCalm && world.Dice.Chance(world.Plan.SyncFails))
        {
            disk.Crash(); // what a failed sync left behind is unknown
            throw new StoreException("The simulated sync failed.");
        }
        disk.Sync();
    }

    public long Progress(NodeId peer, Guid peerDisk)
    {
        HoldUp();
        return content.Progress(peer, peerDisk);
    }

    public IReadOnlyList<ChangedKey> Changes(long since, int limit)
    {
        HoldUp();
        var page = world.HidesChanges ? [] : content.Changes(since, limit);
        HoldUp();
        return page;
    }

    public bool IsMostlySorted => !world.HidesChanges && world.Plan.Seed % 5 != 4;

    public Floor? Highest => content.Highest;

    public Floor? HighestOfAll => world.HoldsHandovers ? null : content.HighestOfAll;

    public IReadOnlyList<Key> Scan(KeySpan span, bool descending, int limit) => content.Scan(span, descending, limit);

    /// <summary>With most seeds it is not known, so that ranges are compared too.</summary>
    public UInt128? TryGetAllHeads() =>
        world.KnowsCensuses || world.Plan.Seed % 3 == 0 ? content.TryGetAllHeads() : null;

    public IStoreSnapshot Snapshot() => content.Snapshot();

    public RangeDigest Digest(string? after, string? upTo) => content.Digest(after, upTo);

    public StoredCopy ReadCopy(Key key) => content.ReadCopy(key);

    public void Dispose() => content.Dispose();

    private void DemandFetched(Key key)
    {
        if (disk.ColdKeys.Contains(key)) world.Fail(new(key, $"a shared thread waits for the disk to read {key}"));
    }

    /// <summary>The thread that reads is slow, and the writer and the others of its process are not.</summary>
    private void HoldUp()
    {
        if (world.IsCalm || SynchronizationContext.Current is not Process process) return;
        if (!world.Dice.Chance(world.Plan.SlowRead)) return;
        world.Loop.HoldUp(world.Dice.Between(1, 100));
        if (process.IsOver) throw new OperationCanceledException("The process was killed.");
    }

    private long SyncTime()
    {
        if (world.IsCalm) return 1;
        var slow = world.Dice.Chance(world.Plan.SlowSync) ? world.Plan.SlowSyncTime : 0;
        return world.Dice.Between(0, world.Plan.SyncTime + slow);
    }
}

/// <summary>
/// What a node must know of the disks of the others even if it crashes now: the starts whose frames it accepts, and
/// the change numbers that it knew when it made its last commit. Kept beside the node's own record, so that a record
/// that forgets shows.
/// </summary>
internal sealed class RememberedDisks
{
    private readonly Dictionary<NodeId, (long Boot, long Seen)> _known = [];
    private Dictionary<NodeId, long> _written = [];

    /// <summary>A commit is being made, with what is known now.</summary>
    public void Write(ShellWorld world, SeenDisks? seen)
    {
        _written = [];
        foreach (var peer in world.Nodes)
            if (seen?.Of(peer.Id) is { } known && IsAccepted(seen, known))
                _written[peer.Id] = known.Seen;
    }

    public void Sync()
    {
        foreach (var (peer, seen) in _written) Raise(peer, 0, seen);
        _written = [];
    }

    /// <summary>The node ends, or is asked what it knows.</summary>
    public void Note(ShellWorld world, SeenDisks? seen)
    {
        foreach (var peer in world.Nodes)
            if (seen?.Of(peer.Id) is { } known && IsAccepted(seen, known))
                Raise(peer.Id, known.Boot, 0);
    }

    /// <summary>A start on this version of a disk cannot be what was seen of the disk.</summary>
    public bool Contradicts(NodeId peer, MemoryStore version) =>
        _known.TryGetValue(peer, out var known)
        && (known.Boot > version.Identity.Boot || known.Seen > version.LastChange);

    private static bool IsAccepted(SeenDisks seen, PeerStart start) =>
        seen.Saw(new FrameStamp(start.Start, 0)) is not null;

    private void Raise(NodeId peer, long boot, long seen)
    {
        var known = _known.GetValueOrDefault(peer);
        _known[peer] = (Math.Max(known.Boot, boot), Math.Max(known.Seen, seen));
    }
}
