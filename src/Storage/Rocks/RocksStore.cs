using System.Text;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>
/// The state of a replica in a RocksDB database. src/Storage/FORMAT.md describes the format, and
/// docs/internals/storage.md the design.
/// </summary>
internal sealed class RocksStore : IAcceptorStore
{
    /// <summary>How long a shutdown waits for its flush. After a timeout, the WAL still has every commit.</summary>
    private static readonly TimeSpan LongestLastFlush = TimeSpan.FromSeconds(6);

    /// <summary>How long a node waits for its store to flush and close: less than systemd waits for the node.</summary>
    public static readonly TimeSpan LongestStop = TimeSpan.FromSeconds(12);

    private readonly StoreFolder _folder;
    private readonly StoreOptions _options;
    private readonly RocksDatabase _database;
    private readonly SyncMark _mark;
    private readonly DiskReserve _reserve;
    private readonly SpaceReclaimer _reclaimer;
    private readonly RowCache _cache;
    private readonly StoreWriter _writer;
    private readonly KeySummary _summary;
    private readonly LiveKeys _keys;
    private readonly DamageRecord _damage;
    private readonly RowWalks _walks;
    private readonly FileCheck _files;
    private readonly ManifestCheck _manifest;
    private readonly CommitLog _log;

    /// <summary>
    /// Placeholders for the rows that the next commit overwrites without having read them; null for an absent row.
    /// </summary>
    /// <remarks>Used only by the writer thread, as are the next two fields.</remarks>
    private readonly Dictionary<Key, StoredRow?> _standIns = [];

    /// <summary>The rows that catch-up has read for the next commit; null for an absent one.</summary>
    private readonly Dictionary<Key, StoredRow?> _copies = [];

    /// <summary>A range of keys that is known to have no rows. Valid until the next commit.</summary>
    private KeySpan _absent = KeySpan.None;
    private volatile CommittedState _committed;
    private volatile CommitInFlight _inFlight = CommitInFlight.None();
    private volatile bool _isBroken;
    private volatile bool _isDisposed;
    private long _leftAtScrub;

    /// <summary>
    /// The highest change number of an erased tombstone (<see cref="ErasedUpTo"/>), including the commit in progress.
    /// </summary>
    private long _erasingUpTo;

    internal RocksStore(StoreFolder folder, OpenStore open, StoreOptions options, Ballast? ballast = null)
    {
        _folder = folder;
        _options = options;
        _database = open.Database;
        _mark = open.Mark;
        _committed = open.State;
        _files = new(folder, _database);
        _manifest = new(_database);
        _log = open.Log;
        _log.ThrowIfMoved = _files.ThrowIfMoved;
        Identity = open.Identity;
        _cache = new(options.CacheBytes, options.BallotFingerprints);
        _cache.Fit(open.State.Count);
        _writer = new(_database, _log);
        _damage = new(folder.Path, _mark, _files);
        _walks = new(folder.Path, _database, _damage, AwaitPublished);
        _summary = new(folder.Path, Identity.DiskId);
        _keys = _summary.Load(_database, open.State);
        _reserve = new(options, Measure, ballast);
        _reclaimer = new(_database, _reserve, options, _files.ThrowIfMoved, _log);
    }

    public StoreIdentity Identity { get; }

    public ClusterConfiguration? Configuration => _committed.Configuration;

    public StoreOrigin? Origin => _committed.Origin;

    public int Level => _committed.Level;

    public ReplicaState State => _committed.State;

    public long LastChange => _committed.LastChange;

    public long ErasedUpTo => Math.Max(_committed.ErasedUpTo, Volatile.Read(ref _erasingUpTo));

    public string? Loss => _committed.Loss ?? _damage.First;

    public string? Objection => _committed.Objection;

    public IReadOnlyCollection<PeerStart> Peers => [.. _committed.Peers.Values];

    public long Count => _committed.Count;

    public long? Keys => _keys.Totals?.Count;

    public long? ApplicationKeys => _keys.Totals?.OfApplications;

    /// <summary>About how many rows have no value: mostly deleted keys. Null until the rows are counted.</summary>
    public long? Tombstones => _keys.Valueless(Count);

    public Floor? Highest => Count >= Sweep.MinRows ? _keys.Totals?.Highest : null;

    public Floor? HighestOfAll => _keys.Totals?.HighestOfAll;

    public long? HighestRevision =>
        _keys.Totals?.HighestRevision is { } rows ? Math.Max(rows, State.Floor.Revision) : null;

    public long DiskBytes => _folder.DiskBytes;

    public DiskRoom Room => _reserve.Room;

    public bool IsMostlySorted => _database.IsMostlySorted;

    /// <summary>The free space and the size of the disk, measured at each call.</summary>
    public DiskUse Use => _folder.MeasureUse();

    /// <summary>Called with the duration of each commit's write and sync; null if that is not measured.</summary>
    public Action<TimeSpan>? Synced { get; set; }

    /// <summary>
    /// Whether the disk is so full that a running scrub should end, and release the old files that it keeps.
    /// </summary>
    public bool IsShortOfSpace => _reclaimer.IsUrgent || _reserve.IsRunningOutSince(_leftAtScrub);

    /// <summary>
    /// Opens a folder's store under an exclusive lock, and records this opening in the <see cref="StartHistory"/>.
    /// Creates the store if there is none, and converts one of an older format.
    /// </summary>
    /// <exception cref="StoreException">
    /// The store cannot be opened, or is another node's. Nothing was overwritten.
    /// </exception>
    public static RocksStore Open(string folder, NodeId node, StoreOptions? options = null)
    {
        using var locked = LockedStore.Lock(folder, options);
        return locked.Open(node);
    }

    public Register? Read(Key key) => Read(key, isOnce: false);

    public Register? ReadOnce(Key key) => Read(key, isOnce: true);

    public bool IsInMemory(Key key) => _cache.TryGet(key, out _) || IsInBlockCache(key);

    public bool IsInMemoryToOverwrite(Key key, Ballot accepted, long epoch) =>
        _cache.TryGet(key, out _) || StandIn(key, accepted, epoch) is not null || IsInBlockCache(key);

    public void Fetch(Key key)
    {
        try
        {
            _database.Registers.Fetch(NameOf(key, stackalloc byte[Limits.KeyBytes]));
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    public bool IsKnownToHold(Key key, Ballot accepted, long epoch)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        while (true)
        {
            var inFlight = _inFlight;
            bool holds;
            if (inFlight.TryGet(key, out var row) || _cache.TryGet(key, out row))
                holds = row?.Register is { } register && register.Holds(accepted, epoch);
            else
                holds = _cache.Holds(key, accepted, epoch);
            // If a commit began or ended meanwhile, the cache may have shown a row that other readers do not see.
            if (ReferenceEquals(_inFlight, inFlight)) return holds;
        }
    }

    public Register? ReadToOverwrite(Key key, Ballot accepted, long epoch)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        var isCached = _cache.TryGet(key, out var row);
        if (!isCached && StandIn(key, accepted, epoch) is { } standIn)
        {
            _standIns[key] = standIn;
            return standIn.Register;
        }
        var register = isCached ? row?.Register : Read(key);
        if (register is null) _standIns[key] = null; // in a large batch, the cache forgets it before the commit
        return register;
    }

    public Register? ReadToCopy(Key key, bool isSorted)
    {
        try
        {
            if (isSorted && !_absent.Contains(key.Text))
                _absent =
                    new(key.Text, Scan(new(key.Text, null), descending: false, 1) is [var next] ? next.Text : null);
            StoredRow? row = null;
            if (!_absent.Contains(key.Text) && !_cache.TryGet(key, out row)) row = Find(key, isOnce: true);
            _copies[key] = row;
            return row?.Register;
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    public void Commit(StoreBatch batch)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        // After a failed commit, memory and disk may disagree, so no further vote can be trusted (R5).
        if (_isBroken) throw StoreErrors.Broken(_folder.Path);
        if (batch.IsEmpty) return;
        try
        {
            var census = Census.Complete(_committed.Census ?? default, _committed.State.Epoch);
            var prepared = _writer.Prepare(_committed, batch, RowForWriter, census);
            _standIns.Clear();
            _absent = KeySpan.None;
            Begin(prepared);
            // Publish this before the write: a change scan can miss an erased tombstone even before the commit is
            // published, and must be able to detect that (rule R153).
            Volatile.Write(ref _erasingUpTo, prepared.State.ErasedUpTo);
            if (_keys.Begin(prepared) is { } totals && prepared.State.Level >= DiskLevels.Totals)
                prepared = prepared with { State = prepared.State with { Totals = totals } };
            var began = _options.Time.GetTimestamp();
            _writer.Write(prepared);
            Synced?.Invoke(_options.Time.GetElapsedTime(began));
            // Advance the sync mark only now: if it were ahead of the database, a crash would look like data loss.
            _mark.Advance(prepared.State.Commits, prepared.State.LastChange);
            if (batch.Level != 0) StoreBarrier.Put(_folder.Path);
            _keys.Add(prepared);
            Publish(prepared);
            var bytes = prepared.Bytes;
            _reserve.Wrote(bytes);
            _reclaimer.NoteCommit(bytes, prepared.SupersededBytes);
            if (Room == DiskRoom.Ample) _summary.Committed(prepared, bytes, _keys);
            if (batch.Survivors is not null) _reclaimer.Swept();
        }
        catch (Exception e)
        {
            // The state of the disk is now unknown. A second sync may report success for lost pages; only a restart
            // reads what is really there (rule R5).
            _isBroken = true;
            if (e is StoreException { IsDamage: true } damage) throw _damage.Recorded(damage);
            throw;
        }
    }

    /// <remarks>
    /// A store of mostly large records also loads its ballots. Otherwise a whole record would be read and decompressed
    /// just to confirm a get.
    /// </remarks>
    public bool WarmUpStep() => Census.Failure is { } failure
        ? throw failure
        : _keys.CountPage(this) || (!IsMostlySorted && _cache.LoadBallots(State.Epoch, Changes));

    public long Progress(NodeId peer, Guid peerDisk) =>
        _committed.Progress.TryGetValue(peer, out var seen) && seen.PeerDisk == peerDisk ? seen.Change : 0;

    public IReadOnlyList<ChangedKey> Changes(long since, int limit) => Walks.Changes(since, limit);

    public IReadOnlyList<Key> Scan(KeySpan span, bool descending, int limit) =>
        Walks.Scan(span, descending, limit, withRecords: false, rows => _walks.DecodeKey(rows.Key));

    public IReadOnlyList<(Key Key, bool HasValue)> ScanValues(KeySpan span, bool descending, int limit)
    {
        var erasures = Erasures;
        // If every record has to be read, the iterator does that several times faster than a lookup of each.
        return Walks.Scan(span, descending, limit, withRecords: !_keys.KnowsValues, rows =>
        {
            var key = _walks.DecodeKey(rows.Key);
            if (IsKnownToHaveValue(key, erasures)) return (key, true);
            // A small record is stored inline. A large one is in a blob file, and appears empty here.
            var row = rows.Value.IsEmpty ? Read(key) : _walks.Published(rows.Value).Register;
            return (key, row.HasValueIn(ClearEpochs.Of(key, State.Epoch)));
        });
    }

    public void Visit(KeySpan span, bool descending, Func<Key, Register, bool> next) =>
        Walks.Visit(() => span.IsEmpty ? null : _database.Registers.Rows(span, 0, isOnce: false), descending, next);

    public void VisitRecords(KeySpan span, Func<RecordView, bool> next) => Walks.VisitRecords(() => Once(span), next);

    public UInt128? TryGetAllHeads() => _committed is { Level: >= DiskLevels.Censuses } last
        ? Census.TryGet(last.Census, last.State.Epoch, this)?.Heads
        : null;

    public bool IsKnownToHaveValue(Key key) => IsKnownToHaveValue(key, Erasures);

    public IStoreSnapshot Snapshot()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        try
        {
            return new RocksSnapshot(this, _reserve);
        }
        catch (CodecException e)
        {
            throw _damage.Recorded(StoreErrors.Damaged(_folder.Path, $"a meta row: {e.Message}", e));
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    public RangeDigest Digest(string? after, string? upTo)
    {
        var hasher = new RangeHasher(State.Epoch, hasEnd: upTo is not null);
        var more = false;
        Walks.Visit(() => Once(KeySpan.AllAfter(after)), descending: false, (key, row) =>
        {
            if ((upTo is not null && KeySpan.IsBelow(upTo, key.Text)) || (more = hasher.IsFull)) return false;
            hasher.Add(key, row);
            return true;
        });
        return hasher.Result(more);
    }

    public StoredCopy ReadCopy(Key key)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        try
        {
            return RangeHasher.CopyOf(Find(key, isOnce: true));
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    /// <summary>
    /// Starts a scrub, which reads and verifies the whole store. Only one may run at a time, and it must be disposed
    /// before the store. Blocks while the memtables are flushed.
    /// </summary>
    /// <exception cref="StoreException">The store is damaged, or cannot be read.</exception>
    public StoreScrub BeginScrub()
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        _files.ThrowIfMoved(); // never flush into a folder that has replaced this store's
        _leftAtScrub = _reserve.Left;
        return new(_folder.Path, _database, _options, Identity.Boot, _damage.Recorded);
    }

    /// <summary>Picks the key at which a background pass over all keys begins. It varies between restarts.</summary>
    /// <returns>Null to begin at the first key.</returns>
    /// <exception cref="StoreException">The store is damaged, or cannot be read.</exception>
    public string? FindStartOfPass()
    {
        try
        {
            return PassStart.KeyFor(_database, Identity.Boot) is [_, ..] key ? _walks.DecodeKey(key).Text : null;
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    /// <summary>
    /// Checks that the store's files are still in its folder. Rebuilds a lost or truncated WAL, or a truncated
    /// manifest, from memory. Call it from one thread at a time; it may run concurrently with commits.
    /// </summary>
    /// <returns>Whether the WAL or the manifest was rebuilt since the previous call.</returns>
    /// <exception cref="StoreException">Other files are gone, and the store accepts no more commits.</exception>
    public bool CheckFiles()
    {
        if (_isBroken || Loss is not null) return false;
        try
        {
            _files.ThrowIfIncomplete();
            var hasReplaced = _manifest.Repair();
            hasReplaced |= _log.Check(mayFlush: Room < DiskRoom.Exhausted);
            if (_mark.IsIn(_folder.Path)) return hasReplaced;

            // Recreate the missing sync mark, or the next start would make this intact replica a non-voter.
            var last = _committed;
            using (var mark = SyncMark.Open(_folder.Path, Identity.DiskId)) mark.Begin(last.Commits, last.LastChange);
            throw StoreErrors.MarkRewritten(_folder.Path, SyncMark.FileName);
        }
        catch (StoreException e)
        {
            _isBroken = true;
            if (e.IsDamage) throw _damage.Recorded(e);
            throw;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // a lack of file descriptors, for example, says nothing about the files
        }
    }

    /// <summary>
    /// Runs <see cref="FlushForStop"/> and closes the store. Any of their system calls can hang on a frozen disk, so
    /// they run on another thread, which keeps the folder locked until it has finished.
    /// </summary>
    /// <returns>An error if that thread has not finished within the limit; otherwise null.</returns>
    public StoreException? FlushAndClose(TimeSpan limit)
    {
        var closing = Task.Factory.StartNew(
            () =>
            {
                using (this) FlushForStop();
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
#pragma warning disable RS0030 // closing a store blocks its caller in any case
        return closing.Wait(limit) ? null : StoreErrors.NotClosed(_folder.Path, limit);
#pragma warning restore RS0030
    }

    /// <summary>
    /// Flushes the memtables and empties the WAL, so that a stopped store does not depend on it. Called after the last
    /// commit; a failure leaves the WAL as it is.
    /// </summary>
    public void FlushForStop()
    {
        if (_isDisposed || _isBroken || Loss is not null) return;
        try
        {
            CheckFiles(); // never flush into a folder that has replaced this store's
            if (Room < DiskRoom.Exhausted) _database.FlushWithin(LongestLastFlush);
            _mark.Begin(_committed.Commits, _committed.LastChange); // two equal slots in the mark mean a clean stop
            _log.Empty(flushes: false);
        }
        catch (IOException)
        {
            // The next start replays the WAL, or reports the problem.
        }
    }

    /// <summary>Closes the store after the reads in progress end. Everything committed is already on disk.</summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        _summary.WaitForSave();
        // After a failure the statistics may not match the disk, and the next start would trust them.
        var isIntact = !_isBroken && Loss is null && !_files.IsReplaced;
        if (isIntact && Room == DiskRoom.Ample) _summary.SaveLast(_committed, _keys);
        _reclaimer.Dispose();
        if (isIntact && !_files.IsMoved) _manifest.RepairBeforeClose();
        _writer.Dispose();
        if (_files.IsReplaced) _database.Abandon();
        else _database.Dispose();
        _mark.Dispose();
        _log.Dispose();
        _files.Dispose();
        _folder.Dispose();
    }

    /// <summary>A counter that increases with every commit that erases rows.</summary>
    internal long Erasures => _keys.Erasures;

    /// <summary>Whether a key that a scan has found is known to have a value, without reading its row.</summary>
    /// <param name="erasures"><see cref="Erasures"/> from before the scan, to detect that the row may be gone.</param>
    internal bool IsKnownToHaveValue(Key key, long erasures) => _keys.IsKnownToHaveValue(key, erasures);

    internal RowWalks Walks
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _walks;
        }
    }

    internal RocksDatabase Database => _database;

    internal CensusCompletion Census { get; } = new();

    /// <summary>Flushes the memtables to SST files. For tests.</summary>
    internal void Flush()
    {
        try
        {
            _database.Flush();
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    private RocksIterator? Once(KeySpan span) => span.IsEmpty ? null : _database.Registers.Rows(span, snapshot: 0);

    /// <summary>
    /// A placeholder that lets an accept overwrite a row without reading it (rule R67), or null. Only the current clear
    /// epoch qualifies: a fingerprint of an older one may belong to a row that has been erased.
    /// </summary>
    private StoredRow? StandIn(Key key, Ballot accepted, long epoch) =>
        epoch == ClearEpochs.Of(key, State.Epoch) ? _cache.StandIn(key, accepted, epoch) : null;

    /// <remarks>Caches an absent row as <see cref="Row"/> would, which saves the read that follows a lookup.</remarks>
    private bool IsInBlockCache(Key key)
    {
        var inFlight = _inFlight;
        if (!_database.Registers.IsInMemory(NameOf(key, stackalloc byte[Limits.KeyBytes]), out var exists))
            return false;
        if (!exists && !inFlight.TryGet(key, out _)) Install(key, null, inFlight);
        return true;
    }

    /// <summary>Encodes a key into the given buffer, in the form that the database stores.</summary>
    private static Span<byte> NameOf(Key key, Span<byte> buffer) => buffer[..Encoding.UTF8.GetBytes(key.Text, buffer)];

    private Register? Read(Key key, bool isOnce)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        try
        {
            return Row(key, isOnce)?.Register;
        }
        catch (StoreException e) when (e.IsDamage)
        {
            throw _damage.Recorded(e);
        }
    }

    /// <summary>
    /// Reads a row as of the last published commit. A read that overlaps the start or end of a commit is retried, so
    /// that one reader never sees a commit's row while another still sees the state before that commit.
    /// </summary>
    private StoredRow? Row(Key key, bool isOnce)
    {
        // Retries fill the block cache. Otherwise, on a disk whose reads take longer than a commit, every try would
        // overlap a commit and the loop would never end.
        var hasTried = false;
        while (true)
        {
            var isFirstTry = !hasTried;
            hasTried = true;
            var inFlight = _inFlight;
            if (inFlight.TryGet(key, out var before))
            {
                // The commit in progress replaces this row. It may not be synced yet, so return the old row (R5).
                if (before?.Register is not { IsStandIn: true }) return before;
                // A placeholder lacks the value. Read the old row from the database or, if it is gone, wait for the new
                // one to be published.
                if (Find(key, isOnce) is { } stored && stored.Change == before.Change) return stored;
                AwaitPublished(inFlight.LastChange);
                continue;
            }
            var isCached = _cache.TryGet(key, out var row);
            if (!isCached) row = Find(key, isOnce && isFirstTry);
            // Retry if a commit overlapped the read: its row may be newer than what a later reader would see.
            if (!ReferenceEquals(_inFlight, inFlight)) continue;
            if (!isCached && !isOnce) Install(key, row, inFlight);
            return row;
        }
    }

    /// <summary>
    /// Caches a row unless a commit has begun or ended since it was read. A separate method, so that a cache hit
    /// allocates no closure.
    /// </summary>
    private void Install(Key key, StoredRow? row, CommitInFlight inFlight) =>
        _cache.Install(key, row, () => ReferenceEquals(_inFlight, inFlight));

    private DiskUse Measure()
    {
        var disk = _database.LimitCompactions(_folder.MeasureUse());
        if (_options.QuotaBytes is null) return disk;
        // Count a compaction's output only once it replaces the input, or freeing space would use up the quota.
        return disk with { StoreBytes = _database.DataBytes + _folder.OverheadBytes };
    }

    /// <summary>Reads a row for the one thread that commits.</summary>
    private StoredRow? RowForWriter(Key key) =>
        _copies.TryGetValue(key, out var row) || _cache.TryGet(key, out row) || _standIns.TryGetValue(key, out row)
            ? row
            : Find(key, isOnce: false);

    private StoredRow? Find(Key key, bool isOnce)
    {
        var row = _database.Registers.Find(NameOf(key, stackalloc byte[Limits.KeyBytes]), isOnce);
        return row is null || row.Key == key
            ? row
            : throw StoreErrors.Damaged(_folder.Path, $"the row of {key} has the record of {row.Key}");
    }

    /// <summary>
    /// Waits until the commit with this change number is visible to all readers. An iterator may see a synced commit
    /// just before that, and cannot skip its rows, because the older rows of those keys are gone.
    /// </summary>
    private void AwaitPublished(long change)
    {
        for (var wait = new SpinWait(); LastChange < change; wait.SpinOnce())
            if (_isBroken)
                throw StoreErrors.Broken(_folder.Path);
    }

    /// <summary>
    /// Marks a commit as in progress. Until <see cref="Publish"/>, readers get the old rows of its keys.
    /// </summary>
    private void Begin(PreparedCommit commit) =>
        _cache.Exclusively(() => _inFlight = new(commit.Before, commit.State.LastChange));

    /// <summary>Makes a synced commit visible to readers.</summary>
    private void Publish(PreparedCommit commit)
    {
        // Catch-up will look up the rows that clients write, but not those that it has copied itself.
        if (commit.After.Count > _copies.Count || _cache.MissesBallots) _cache.Fit(commit.State.Count);
        foreach (var row in commit.After)
            _cache.Replace(
                row.Key, row.Register is null ? null : row,
                admits: commit.Before[row.Key] is not null && !_copies.ContainsKey(row.Key));
        _copies.Clear();
        // Publish the highest erased ballot before the erased rows disappear. Otherwise a reader could find neither a
        // row's promise nor the bound that replaces it (R27).
        _committed = commit.State with { LastChange = _committed.LastChange };
        _cache.Exclusively(() =>
        {
            if (commit.Survivors is not null) _cache.Clear();
            _inFlight = CommitInFlight.None();
        });
        // Publish the change number last: its readers rely on seeing every row up to it.
        _committed = commit.State;
    }
}
