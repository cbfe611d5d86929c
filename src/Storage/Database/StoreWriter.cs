using System.Collections.Immutable;
using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>Turns a batch into one atomic, synced write of the database. For one thread at a time.</summary>
/// <param name="log">Null for a database that is still being created, whose writes go to RocksDB's own log.</param>
internal sealed class StoreWriter(RocksDatabase database, CommitLog? log = null) : IDisposable
{
    /// <summary>
    /// The size in bytes below which a store flushes its memtables early. They then hold mostly superseded versions of
    /// a few keys, so a flush writes little, saves memory, and shortens the skip list that every commit searches.
    /// </summary>
    private const long SmallStore = 4 << 20;
    private const int SmallStoreRows = 8192;

    private readonly RocksBatch _write = new();
    private readonly ByteWriter _bytes = new(64 * 1024);
    private readonly byte[] _name = new byte[Limits.KeyBytes];
    private int _rows;

    /// <summary>Assigns change numbers to a batch's rows, and computes the state after it. Writes nothing.</summary>
    /// <param name="read">The row of a key as it is now.</param>
    public PreparedCommit Prepare(
        CommittedState state, StoreBatch batch, Func<Key, StoredRow?> read, RunningCensus census)
    {
        var before = batch.Rows.Keys.ToDictionary(key => key, read);
        var survivors = batch.Survivors?.Select(read).OfType<StoredRow>().ToList();
        survivors?.ForEach(row => RecordCodec.ThrowIfUnreadable(row.Key, row.Register));
        var change = batch.NumberBeforeRows(state.LastChange);
        var count = state.Count;
        var erased = state.ErasedUpTo;
        var epoch = (batch.State ?? state.State).Epoch;
        var (sums, isWhole) = census.Before(state, epoch, survivors);
        var after = new List<StoredRow>(batch.Rows.Count);
        foreach (var (key, register) in batch.Rows)
        {
            RecordCodec.ThrowIfUnreadable(key, register);
            after.Add(new(key, register, ++change));
            var old = before[key];
            count += (register is null ? 0 : 1) - (old is null ? 0 : 1);
            // A watcher that has not reached this tombstone will never see the deletion. Record its change number, so
            // that the watcher can tell that it must resync (R119).
            if (old is not null && old.IsDeletionErasedBy(register, epoch)) erased = Math.Max(erased, old.Change);
            sums = sums.After(key, old?.Register, register, epoch);
        }
        var next = state.After(batch, change, survivors?.Count ?? count, erased) with { Census = new(sums, isWhole) };
        return new(before, after, batch, next, survivors);
    }

    /// <summary>Writes the commit as one atomic batch, and returns when it is synced.</summary>
    public void Write(PreparedCommit commit)
    {
        _write.Clear();
        if (commit.Survivors is { } survivors)
        {
            // Delete all rows and rewrite the survivors in the same batch, or a crash could lose them (R65).
            _write.DeleteAll(database.Registers);
            _write.DeleteAll(database.Changes);
            foreach (var row in survivors) Add(row);
        }
        foreach (var row in commit.After)
            if (commit.Before[row.Key] is { } old)
                _write.Delete(database.Changes, ChangeRow.Key(old.Change));
        // Insert after all deletes: the memtable's skip list is fastest when it continues from its last position.
        foreach (var row in commit.After) Add(row);
        Add(commit.Batch);
        Commit(commit.State);
        if ((_rows += commit.After.Count) < SmallStoreRows) return;
        _rows = 0;
        using var use = database.Use();
        if (commit.State.Count < SmallStoreRows && database.RegisterBytes < SmallStore) database.Flush(waits: false);
    }

    /// <summary>
    /// Durably records a new start of the node, with the feature level and any data loss found at startup.
    /// </summary>
    public void Start(StoreIdentity identity, CommittedState state)
    {
        _write.Clear();
        Meta(MetaRow.Identity, identity, MetaCodec.Write);
        Add(new StoreBatch { Loss = state.Loss, Level = state.Level == FeatureLevel.First ? 0 : state.Level });
        Commit(state);
    }

    /// <summary>Adds rows to a new database, with the change numbers that they have. Nothing is synced.</summary>
    public void Load(IEnumerable<StoredRow> rows)
    {
        _write.Clear();
        foreach (var row in rows) Add(row);
        database.Write(_write, isLogged: false);
    }

    /// <summary>
    /// Writes the metadata of a new database after its rows have been loaded, and makes everything durable.
    /// </summary>
    public void LoadMeta(CommittedState state)
    {
        _write.Clear();
        var all = new StoreBatch { State = state.State, Configuration = state.Configuration, Loss = state.Loss };
        all.Progress.AddRange(state.Progress.Values);
        all.Peers.AddRange(state.Peers.Values);
        Add(all);
        if (state.Origin is { } origin) Meta(MetaRow.Origin, origin, MetaCodec.Write);
        database.Write(_write, isLogged: false);
        database.Flush();
    }

    public void Dispose() => _write.Dispose();

    private void Add(StoredRow row)
    {
        var name = _name.AsSpan(0, Encoding.UTF8.GetBytes(row.Key.Text, _name));
        if (row.Register is null)
        {
            _write.Delete(database.Registers, name);
            return;
        }
        _write.Put(database.Registers, name, RecordCodec.Encode(_bytes, row));
        _write.Put(database.Changes, ChangeRow.Key(row.Change), ChangeRow.Encode(_bytes, row));
    }

    private void Add(StoreBatch batch)
    {
        if (batch.State is { } state)
        {
            Meta(MetaRow.State, state, MetaCodec.Write);
            if (!state.Shares.Terms.IsEmpty) Meta(MetaRow.Shares, state.Shares, MetaCodec.Write);
            if (!state.Seal.IsNone) Meta(MetaRow.Seal, state.Seal, EntryCodec.Write);
            if (!state.Reconciled.IsNone) Meta(MetaRow.Reconciled, state.Reconciled, EntryCodec.Write);
        }
        if (batch.Configuration is { } configuration)
            Meta(MetaRow.Configuration, configuration, ConfigurationCodec.Write);
        foreach (var progress in batch.Progress) Meta(MetaRow.Progress(progress.Peer), progress, MetaCodec.Write);
        foreach (var peer in batch.Peers) Meta(MetaRow.Start(peer.Node), peer, StartCodec.Write);
        if (batch.Loss is { } loss) Meta(MetaRow.Loss, loss, (to, text) => to.Text(text));
        if (batch.Objection is "") _write.Delete(database.Meta, Encoding.UTF8.GetBytes(MetaRow.Objection));
        else if (batch.Objection is { } objection) Meta(MetaRow.Objection, objection, (to, text) => to.Text(text));
        if (batch.Level != 0)
            Meta(MetaRow.Level, batch.Level, (to, level) => to.Number(level), MetaRow.LevelVersion);
    }

    /// <summary>Ends the batch with the state after it, and returns when it is durable.</summary>
    private void Commit(CommittedState state)
    {
        Meta(MetaRow.Last, state, MetaRow.WriteLast, MetaRow.VersionOf(state));
        if (log is null) database.Write(_write);
        else log.Write(_write, state);
    }

    private void Meta<T>(
        string name, T value, Action<ByteWriter, T> write, byte version = RecordEnvelope.Version)
    {
        RecordEnvelope.Begin(_bytes, version);
        write(_bytes, value);
        _write.Put(database.Meta, Encoding.UTF8.GetBytes(name), RecordEnvelope.End(_bytes));
    }
}

/// <summary>
/// A batch that is ready to be written: its rows have change numbers, and the resulting state is computed.
/// </summary>
/// <param name="Before">The rows of its keys before it; null: absent.</param>
/// <param name="After">The rows of its keys after it, in the order of their change numbers; erased ones too.</param>
/// <param name="State">The state of the store after it.</param>
/// <param name="Survivors">The rows that a <see cref="Sweep"/> keeps; null for any other commit.</param>
internal sealed record PreparedCommit(
    IReadOnlyDictionary<Key, StoredRow?> Before, List<StoredRow> After, StoreBatch Batch,
    CommittedState State, IReadOnlyList<StoredRow>? Survivors)
{
    /// <summary>The approximate size of the commit's rows on disk.</summary>
    public long Bytes => After.Sum(row => (long)row.BytesOnDisk);

    /// <summary>The approximate size of the records that the commit replaces or erases.</summary>
    public long SupersededBytes => Before.Values.Sum(row => (long)(row?.BytesOnDisk ?? 0));
}

/// <summary>A store's metadata as of the last commit: its state other than the rows of its keys.</summary>
/// <param name="Commits">The number of commits since the store was created.</param>
internal sealed record CommittedState(
    ReplicaState State,
    ClusterConfiguration? Configuration,
    ImmutableDictionary<NodeId, PeerProgress> Progress,
    ImmutableDictionary<NodeId, PeerStart> Peers,
    long Commits,
    long LastChange,
    long Count,
    long ErasedUpTo,
    string? Loss)
{
    public static readonly CommittedState Nothing = new(
        ReplicaState.Initial, null, ImmutableDictionary<NodeId, PeerProgress>.Empty,
        ImmutableDictionary<NodeId, PeerStart>.Empty, 0, 0, 0, 0, null);

    /// <summary>The store's feature level; see <see cref="IAcceptorStore.Level"/>.</summary>
    public int Level { get; init; } = FeatureLevel.First;

    public StoreOrigin? Origin { get; init; }

    public string? Objection { get; init; }

    /// <summary>
    /// The key counts and maxima; null below feature level 4, or if the rows had not been counted by the last commit.
    /// </summary>
    public KeyTotals? Totals { get; init; }

    /// <summary>
    /// The row counts and hash sums by which replicas are compared. Stored from feature level 5; otherwise null until
    /// this process commits.
    /// </summary>
    public RunningCensus? Census { get; init; }

    public CommittedState After(StoreBatch batch, long lastChange, long count, long erasedUpTo) => new(
        batch.State ?? State,
        batch.Configuration ?? Configuration,
        batch.Progress.Aggregate(Progress, (all, progress) => all.SetItem(progress.Peer, progress)),
        batch.Peers.Aggregate(Peers, (all, peer) => all.SetItem(peer.Node, peer)),
        Commits + 1,
        lastChange,
        count,
        erasedUpTo,
        batch.Loss ?? Loss)
    {
        Level = Math.Max(Level, batch.Level),
        Origin = Origin,
        Objection = batch.ObjectionAfter(Objection),
    };
}

/// <summary>
/// The old rows of the keys that the commit in progress replaces, which readers see until it is published. Null means
/// absent. If an old row is only a placeholder, the reader uses the database, which has it until the sync.
/// </summary>
/// <param name="lastChange">The change number after the commit.</param>
internal sealed class CommitInFlight(IReadOnlyDictionary<Key, StoredRow?> before, long lastChange)
{
    private static readonly Dictionary<Key, StoredRow?> Nothing = [];

    public long LastChange => lastChange;

    /// <summary>
    /// Creates the marker for no commit in progress. Each is a new object, so readers can detect an intervening commit
    /// by comparing references.
    /// </summary>
    public static CommitInFlight None() => new(Nothing, 0);

    public bool TryGet(Key key, out StoredRow? row) => before.TryGetValue(key, out row);
}
