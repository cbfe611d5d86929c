using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// A replica's state in memory, with atomic batches but no durability. Used by the simulation, by in-memory test nodes,
/// and as a non-voting placeholder by a node whose data folder belongs to another node.
/// </summary>
internal sealed class MemoryStore : IAcceptorStore
{
    private readonly Dictionary<Key, StoredRow> _rows;
    private readonly Dictionary<NodeId, PeerProgress> _progress;
    private readonly Dictionary<NodeId, PeerStart> _peers;
    private readonly Lock _lock = new();
    private ReplicaState _state = ReplicaState.Initial;
    private ClusterConfiguration? _configuration;
    private int _level = FeatureLevel.Oldest;
    private long _lastChange;
    private long _erasedUpTo;
    private string? _loss;
    private string? _objection;
    private bool _isClosed;

    public MemoryStore(NodeId node, Guid diskId)
#pragma warning disable RS0030 // for tests; the simulation passes the id of the start
        : this(node, diskId, Guid.NewGuid())
#pragma warning restore RS0030
    {
    }

    /// <param name="start">The random id of its first start.</param>
    public MemoryStore(NodeId node, Guid diskId, Guid start)
        : this(StoreIdentity.New(diskId, node, start), [], [], [])
    {
    }

    private MemoryStore(
        StoreIdentity identity, Dictionary<Key, StoredRow> rows, Dictionary<NodeId, PeerProgress> progress,
        Dictionary<NodeId, PeerStart> peers)
    {
        Identity = identity;
        _rows = rows;
        _progress = progress;
        _peers = peers;
    }

    public StoreIdentity Identity { get; }

    public ClusterConfiguration? Configuration => ReadState(() => _configuration);

    /// <summary>The feature level. Upgrade tests set it, as if an older release had written the store.</summary>
    public int Level
    {
        get => ReadState(() => _level);
        internal set => _level = value;
    }

    public ReplicaState State => ReadState(() => _state);

    public long LastChange => ReadState(() => _lastChange);

    public long ErasedUpTo => ReadState(() => _erasedUpTo);

    public string? Loss => ReadState(() => _loss);

    public string? Objection => ReadState(() => _objection);

    public IReadOnlyCollection<PeerStart> Peers => ReadState(() => _peers.Values.ToArray());

    public long Count => ReadState(() => _rows.Count);

    /// <summary>How full the simulated disk is. Set by tests and the simulation.</summary>
    public DiskRoom Room { get; set; }

    /// <summary>
    /// Whether a clear erases all old rows in one step (<see cref="Sweep"/>). Set by tests and the simulation.
    /// </summary>
    public bool Sweeps { get; set; }

    public Floor? Highest => ReadState<Floor?>(() => Sweeps
        ? _rows.Values.Where(row => !row.Key.IsSystem).Aggregate(default(Floor), (a, row) => a.Including(row.Register!))
        : null);

    public Floor? HighestOfAll =>
        ReadState(() => _rows.Values.Aggregate(default(Floor), (all, row) => all.Including(row.Register!)));

    public long? HighestRevision => ReadState(() => _rows.Values.Where(row => row.Key.IsBackedUp())
        .Select(row => row.Register!.Entry?.HighestRevision ?? 0).Append(State.Floor.Revision).Max());

    public long DiskBytes => ReadState(() => _rows.Values.Sum(row => (long)row.Bytes));

    /// <summary>
    /// Simulates a crash and a restart on the same disk: the new store has everything committed, and this one is
    /// closed.
    /// </summary>
#pragma warning disable RS0030 // for tests; the simulation passes the id of the start
    public MemoryStore Restart() => Restart(Guid.NewGuid());
#pragma warning restore RS0030

    /// <param name="start">The random id of the new start.</param>
    public MemoryStore Restart(Guid start)
    {
        lock (_lock)
        {
            _isClosed = true;
            return Clone(Identity.Next(start, _lastChange));
        }
    }

    /// <summary>Simulates a copy of the data folder; <see cref="Restart()"/> starts a node on it.</summary>
    public MemoryStore Copy()
    {
        lock (_lock) return Clone(Identity);
    }

    /// <summary>
    /// Simulates corruption that no checksum detects: replaces a row but keeps its change number. Null removes the row.
    /// </summary>
    public void Damage(Key key, Register? register)
    {
        lock (_lock)
        {
            if (register is null) _rows.Remove(key);
            else _rows[key] = _rows[key] with { Register = register };
        }
    }

    public Register? Read(Key key) =>
        Locked(() => _rows.TryGetValue(key, out var row) ? row.Register : null);

    public bool IsKnownToHold(Key key, Ballot accepted, long epoch) =>
        Read(key) is { } row && row.Holds(accepted, epoch);

    /// <summary>
    /// Reads a register, but returns a placeholder whenever that is allowed, so that the simulation exercises that
    /// path.
    /// </summary>
    public Register? ReadToOverwrite(Key key, Ballot accepted, long epoch) =>
        Read(key) is var row && row is { IsOverwritable: true } && row.Holds(accepted, epoch)
            ? Register.StandIn(accepted, epoch)
            : row;

    public void Commit(StoreBatch batch)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            _state = batch.State ?? _state;
            _configuration = batch.Configuration ?? _configuration;
            _level = Math.Max(_level, batch.Level);
            _loss = batch.Loss ?? _loss;
            _objection = batch.ObjectionAfter(_objection);
            _lastChange = batch.NumberBeforeRows(_lastChange);
            foreach (var progress in batch.Progress) _progress[progress.Peer] = progress;
            foreach (var peer in batch.Peers) _peers[peer.Node] = peer;
            if (batch.Survivors is { } survivors)
                foreach (var key in _rows.Keys.Except(survivors).ToList())
                    _rows.Remove(key);
            foreach (var (key, register) in batch.Rows)
            {
                _lastChange++;
                if (_rows.TryGetValue(key, out var old) && old.IsDeletionErasedBy(register, _state.Epoch))
                    _erasedUpTo = Math.Max(_erasedUpTo, old.Change);
                if (register is null) _rows.Remove(key);
                else _rows[key] = new(key, register, _lastChange);
            }
        }
    }

    public long Progress(NodeId peer, Guid peerDisk) => Locked(() =>
        _progress.TryGetValue(peer, out var seen) && seen.PeerDisk == peerDisk ? seen.Change : 0);

    public IReadOnlyList<ChangedKey> Changes(long since, int limit) => Locked(() => _rows.Values
        .Where(row => row.Change > since)
        .OrderBy(row => row.Change)
        .Take(limit)
        .Select(row => ChangedKey.Of(row.Change, row.Key, row.Register!))
        .ToList());

    public IReadOnlyList<Key> Scan(KeySpan span, bool descending, int limit) => Locked(() =>
    {
        var keys = _rows.Keys.Where(key => span.Contains(key.Text)).OrderBy(key => key.Text, KeyOrder.Instance);
        return (descending ? keys.Reverse() : keys).Take(limit).ToList();
    });

    public UInt128? TryGetAllHeads() => Locked(() => KeyCensus.Of(this)?.Heads);

    public IStoreSnapshot Snapshot() => new MemorySnapshot(this);

    public RangeDigest Digest(string? after, string? upTo) => Locked(() =>
    {
        var hasher = new RangeHasher(_state.Epoch, hasEnd: upTo is not null);
        var range = _rows.Values
            .Where(row => after is null || KeyOrder.Instance.Compare(row.Key.Text, after) > 0)
            .Where(row => upTo is null || KeyOrder.Instance.Compare(row.Key.Text, upTo) <= 0)
            .OrderBy(row => row.Key.Text, KeyOrder.Instance);
        foreach (var row in range)
        {
            if (hasher.IsFull) return hasher.Result(more: true);
            hasher.Add(row.Key, row.Register);
        }
        return hasher.Result(more: false);
    });

    public StoredCopy ReadCopy(Key key) => Locked(() => RangeHasher.CopyOf(_rows.GetValueOrDefault(key)));

    public void Dispose()
    {
        lock (_lock) _isClosed = true;
    }

    private MemoryStore Clone(StoreIdentity identity) => new(identity, new(_rows), new(_progress), new(_peers))
    {
        _state = _state,
        _configuration = _configuration,
        _level = _level,
        _lastChange = _lastChange,
        _erasedUpTo = _erasedUpTo,
        Room = Room,
        Sweeps = Sweeps,
        _loss = _loss,
        _objection = _objection,
    };

    /// <summary>Reads the store's metadata, which unlike the rows stays readable after the store is closed.</summary>
    private T ReadState<T>(Func<T> read)
    {
        lock (_lock) return read();
    }

    private T Locked<T>(Func<T> read)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            return read();
        }
    }
}
