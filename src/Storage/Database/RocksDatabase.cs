using System.Runtime.InteropServices;
using OrleansKv.Consensus.Binary;
using static OrleansKv.Storage.RocksNative;

namespace OrleansKv.Storage;

/// <summary>
/// The RocksDB database of a store, with its three column families. Every block that is read is verified against its
/// checksum.
/// </summary>
/// <exception cref="StoreException">Thrown by every method: the database is damaged or cannot be read.</exception>
internal sealed class RocksDatabase : IDisposable
{
    /// <summary>The names of the column families: registers (the keys' records), changes, and metadata.</summary>
    private static readonly string[] FamilyNames = ["default", "changes", "meta"];

    private const byte ForceOptimized = 3;
    private const int ForceGarbageCollection = 0;
    private const int BlockCacheTier = 1;
    private const int PersistedTier = 2;
    private const string VersionProperty = "rocksdb.current-super-version-number";

    // Native read and write options, shared by all databases and never freed.
    private static readonly nint Synced;
    private static readonly nint Unlogged;
    private static readonly nint WithValues;
    private static readonly nint Once;
    private static readonly nint FromMemory;
    private static readonly nint FromFiles;
    private static readonly nint WithoutFlush;

    private readonly string _folder;
    private readonly string _path;
    private readonly nint _database;
    private readonly nint[] _families = new nint[FamilyNames.Length];
    private readonly CompactionLimit _limit;
    private readonly long _longestCompaction;
    private readonly long _manifestBytes;
    private readonly bool _isOpen;

    /// <summary>The serial numbers of the open snapshots, by handle. Also the lock for releasing one.</summary>
    private readonly Dictionary<nint, long> _snapshots = [];
    private long _lastSnapshot;
    private volatile bool _isStopped;
    private volatile bool _isClosed;
    private int _uses;

    static RocksDatabase()
    {
        Load();
        Synced = rocksdb_writeoptions_create();
        rocksdb_writeoptions_set_sync(Synced, 1);
        Unlogged = rocksdb_writeoptions_create();
        rocksdb_writeoptions_disable_WAL(Unlogged, 1);
        WithValues = rocksdb_readoptions_create();
        Once = rocksdb_readoptions_create();
        rocksdb_readoptions_set_fill_cache(Once, 0);
        FromMemory = rocksdb_readoptions_create();
        rocksdb_readoptions_set_read_tier(FromMemory, BlockCacheTier);
        FromFiles = rocksdb_readoptions_create();
        rocksdb_readoptions_set_read_tier(FromFiles, PersistedTier);
        WithoutFlush = rocksdb_livefiles_storage_info_options_create();
        rocksdb_livefiles_storage_info_options_set_wal_size_for_flush(WithoutFlush, ulong.MaxValue);
    }

    /// <param name="folder">The data folder, for messages.</param>
    /// <param name="path">The folder of the database.</param>
    public RocksDatabase(string folder, string path, StoreOptions options, bool readOnly)
    {
        _folder = folder;
        _path = path;
        LogCheck.Run(folder, path, options.IsSalvage);
        _limit = new(kept: options.MemtableBytes);
        _longestCompaction = options.LevelBytes;
        _manifestBytes = RocksOptions.BookkeepingBytes(options);
        _limit.Adjust(DiskSpace.Of(folder).FreeBytes);
        using var all = new RocksOptions(options, _limit);
        var logs = options.IsSalvage ? LogCheck.CopyReadable(path) : null;
        if (logs is not null) rocksdb_options_set_wal_dir(all.Database, logs);
        var count = FamilyNames.Length;
        nint error = 0;
        _database = readOnly
            ? rocksdb_open_for_read_only_column_families(
                all.Database, path, count, FamilyNames, all.Families, _families, errorIfLogExists: 0, ref error)
            : rocksdb_open_column_families(
                all.Database, path, count, FamilyNames, all.Families, _families, ref error);
        if (logs is not null) Directory.Delete(logs, recursive: true); // their contents are now in memory
        ThrowIf(error);
        _isOpen = true;
        Registers = new(this, _families[0]);
        Changes = new(this, _families[1]);
        Meta = new(this, _families[2]);
    }

    /// <summary>The column family that maps each key, in UTF-8, to its record.</summary>
    public Family Registers { get; }

    /// <summary>The column family that maps each change number to its key and ballot.</summary>
    public Family Changes { get; }

    /// <summary>The column family with the store's metadata, by name.</summary>
    public Family Meta { get; }

    /// <summary>Writes a batch atomically. On return, it is visible to all readers.</summary>
    /// <param name="isLogged">
    /// Whether to sync it in RocksDB's own log. Otherwise the database has it durably only after a <see cref="Flush"/>.
    /// </param>
    public void Write(RocksBatch batch, bool isLogged = true)
    {
        using var use = Use();
        nint error = 0;
        StopCounting();
        rocksdb_write(_database, isLogged ? Synced : Unlogged, batch, ref error);
        ThrowIf(error);
    }

    /// <summary>The serial number of the newest snapshot, open or not; 0 before the first.</summary>
    public long LastSnapshot => Volatile.Read(ref _lastSnapshot);

    /// <summary>
    /// Whether a snapshot with this serial number or a lower one is open. Compaction cannot free the records that a
    /// snapshot still sees.
    /// </summary>
    public bool HasSnapshotsUpTo(long serial)
    {
        lock (_snapshots) return _snapshots.Values.Any(open => open <= serial);
    }

    /// <summary>Takes a RocksDB snapshot, whose handle must be passed to <see cref="ReleaseSnapshot"/>.</summary>
    public nint TakeSnapshot()
    {
        using var use = Use();
        var snapshot = rocksdb_create_snapshot(_database);
        lock (_snapshots) _snapshots.Add(snapshot, ++_lastSnapshot);
        return snapshot;
    }

    /// <summary>Releases a snapshot. Safe after <see cref="Dispose"/>, which has released all of them.</summary>
    public void ReleaseSnapshot(nint snapshot)
    {
        lock (_snapshots)
            if (_snapshots.Remove(snapshot))
                rocksdb_release_snapshot(_database, snapshot);
    }

    /// <summary>
    /// Whether any block has failed its checksum since the database was opened with
    /// <see cref="StoreOptions.LoadsIndexes"/>. This is the only sign of a damaged filter, which RocksDB ignores.
    /// </summary>
    public bool HasMetDamagedBlock()
    {
        using var use = Use();
        var text = rocksdb_property_value_cf(_database, Registers.Handle, "rocksdb.options-statistics");
        var statistics = Marshal.PtrToStringUTF8(text) ?? "";
        rocksdb_free(text);
        return statistics.Split('\n').Any(line =>
            line.StartsWith("rocksdb.block.checksum.mismatch.count ", StringComparison.Ordinal)
            && !line.EndsWith(" 0", StringComparison.Ordinal));
    }

    /// <summary>Throws if the iterator ended because of an error.</summary>
    public void Check(RocksIterator iterator) => ThrowIf(iterator.Error());

    /// <summary>The size, in bytes, of the files that hold the keys' records, including superseded ones.</summary>
    public long RegisterBytes => Number("rocksdb.live-blob-file-size") + Number("rocksdb.live-sst-files-size");

    /// <summary>Bytes of the tables and blob files of all families, without those still being written.</summary>
    public long DataBytes => RegisterBytes
        + Number("rocksdb.live-sst-files-size", Changes) + Number("rocksdb.live-sst-files-size", Meta);

    /// <summary><see cref="RegisterBytes"/> minus the garbage that compactions have found in blob files.</summary>
    public long LiveBytes => RegisterBytes - Number("rocksdb.live-blob-file-garbage-size");

    /// <summary>The size, in bytes, of the memtables that hold the keys' records until they are flushed.</summary>
    public long MemoryBytes => Number("rocksdb.cur-size-all-mem-tables");

    /// <summary>
    /// Whether most bytes of the registers are in SST files, sorted by key, rather than in blob files.
    /// </summary>
    public bool IsMostlySorted => Number("rocksdb.live-blob-file-size") <= Number("rocksdb.live-sst-files-size");

    /// <summary>
    /// The fraction of the blob files, oldest first, that must be rewritten to cover all those written by releases up
    /// to 0.4. Those files are not compressed, and also hold small records. After a rollback they are not the oldest.
    /// </summary>
    public double UncompressedShare()
    {
        const int CompressionAt = 13; // in the header: after magic number, version, family and flags
        var files = BlobFiles();
        return (files.FindLastIndex(IsUncompressed) + 1) / Math.Max(1.0, files.Count);

        static bool IsUncompressed(FileInfo file)
        {
            using var bytes = file.Open(FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            bytes.Position = CompressionAt;
            return bytes.ReadByte() == 0;
        }
    }

    /// <summary>Tells RocksDB the free space, so that it starts no compaction that would not fit.</summary>
    /// <returns>The given disk usage with the compaction figures added; unchanged if the database is closed.</returns>
    public DiskUse LimitCompactions(DiskUse disk)
    {
        Interlocked.Increment(ref _uses);
        using var use = new Usage(this);
        if (_isClosed) return disk;
        _limit.Adjust(disk.FreeBytes);
        return disk with
        {
            MergeBytes = _families.Max(family => CompactionLimit.MergeBytes(_database, family)),
            IsCompacting = Number("rocksdb.num-running-compactions") > 0,
        };
    }

    /// <summary>
    /// Compacts all registers, and copies the live records out of the oldest blob files, which are then deleted.
    /// </summary>
    /// <param name="share">The fraction of the blob files to rewrite, 0 to 1.</param>
    /// <param name="spare">The free bytes that the compaction may use; fewer files are rewritten if necessary.</param>
    /// <param name="withChanges">Whether to compact the column family of changes too.</param>
    /// <returns>
    /// The number of blob files rewritten. Null if the compaction was stopped, failed, or lacked space. Other errors
    /// are reported by the next write.
    /// </returns>
    public int? Compact(double share, long spare, bool withChanges = false)
    {
        spare -= Math.Min(Number("rocksdb.live-sst-files-size"), _longestCompaction);
        if (spare < 0) return null;
        var options = rocksdb_compactoptions_create();
        try
        {
            Flush();
            var old = TableNames();
            var files = BlobFiles();
            var copied = Math.Min(CountFitting(files, spare), (int)Math.Ceiling(share * files.Count));
            rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
            rocksdb_compactoptions_set_allow_write_stall(options, 1); // otherwise it waits for other compactions
            rocksdb_compactoptions_set_bottommost_level_compaction(options, ForceOptimized);
            rocksdb_compactoptions_set_blob_garbage_collection_policy(options, ForceGarbageCollection);
            rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(
                options, Math.Min(1, (copied + 0.5) / Math.Max(1, files.Count))); // + 0.5: RocksDB rounds it down
            rocksdb_compact_range_cf_opt(_database, Registers.Handle, options, 0, 0, 0, 0);
            if (withChanges) rocksdb_compact_range_cf_opt(_database, Changes.Handle, options, 0, 0, 0, 0);
            return _isStopped || old.Overlaps(TableNames()) ? null : copied; // a full compaction leaves no old table
        }
        catch (Exception e) when (e is StoreException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
        finally
        {
            rocksdb_compactoptions_destroy(options);
        }
    }

    /// <summary>Cancels any compaction in progress, and prevents new ones.</summary>
    public void StopCompacting()
    {
        _isStopped = true;
        rocksdb_disable_manual_compaction(_database);
    }

    /// <summary>
    /// Creates a checkpoint: a copy of the database made of hard links, in a new folder of the same file system. The
    /// memtables are flushed first.
    /// </summary>
    public void Link(string path)
    {
        using var use = Use();
        nint error = 0;
        var checkpoint = rocksdb_checkpoint_object_create(_database, ref error);
        ThrowIf(error);
        rocksdb_checkpoint_create(checkpoint, path, 0, ref error);
        rocksdb_checkpoint_object_destroy(checkpoint);
        ThrowIf(error);
    }

    /// <summary>Flushes the memtables to SST files.</summary>
    /// <param name="waits">
    /// If false, the flush is only started. It is skipped if another one is in progress, or during a write stall.
    /// </param>
    /// <returns>False if the flush was skipped.</returns>
    public bool Flush(bool waits = true)
    {
        if (!waits && !IsFlushed) return false;
        var options = rocksdb_flushoptions_create();
        rocksdb_flushoptions_set_wait(options, (byte)(waits ? 1 : 0));
        nint error = 0;
        rocksdb_flushoptions_set_allow_write_stall(options, 1); // otherwise it waits for compactions
        rocksdb_flush_cfs(_database, options, _families, _families.Length, ref error);
        rocksdb_flushoptions_destroy(options);
        if (error == 0) return true;
        var failure = RocksException.Take(error);
        if (!waits && failure.Message.Contains("Writes have been stopped", StringComparison.Ordinal)) return false;
        throw StoreErrors.Rocks(_folder, failure, _isOpen);
    }

    /// <summary>A number that grows with every flush and compaction, after its record in the manifest.</summary>
    public long Version => Number(VersionProperty) + Number(VersionProperty, Changes) + Number(VersionProperty, Meta);

    /// <summary>Finds the current manifest, and how many bytes RocksDB has written to it.</summary>
    /// <returns>Null if the folder cannot be listed.</returns>
    public (string Path, long Bytes)? FindManifest()
    {
        using var use = Use();
        nint error = 0;
        var files = rocksdb_get_livefiles_storage_info(_database, WithoutFlush, ref error);
        if (error != 0)
        {
            rocksdb_free(error);
            return null;
        }
        try
        {
            for (var i = rocksdb_livefiles_storage_info_count(files); i-- > 0;)
            {
                var name = Marshal.PtrToStringUTF8(rocksdb_livefiles_storage_info_relative_filename(files, i))!;
                if (name.StartsWith("MANIFEST-", StringComparison.Ordinal))
                    return (Path.Combine(_path, name), (long)rocksdb_livefiles_storage_info_size(files, i));
            }
            return null;
        }
        finally
        {
            rocksdb_livefiles_storage_info_destroy(files);
        }
    }

    /// <summary>
    /// Writes a new manifest from memory. RocksDB has no call for that, but does it when a flush finds the manifest
    /// above its size limit.
    /// </summary>
    public void RewriteManifest()
    {
        using var use = Use();
        LimitManifest(bytes: 1, growthPercent: 0);

        // RocksDB does not flush empty memtables, so write something first. No meta row has this name.
        using var batch = new RocksBatch();
        batch.Delete(Meta, "-"u8);
        Write(batch, isLogged: false);
        Flush();
        LimitManifest(_manifestBytes, RocksOptions.ManifestGrowthPercent);

        void LimitManifest(long bytes, int growthPercent)
        {
            nint error = 0;
            string[] names = ["max_manifest_file_size", "max_manifest_space_amp_pct"];
            rocksdb_set_db_options(_database, names.Length, names, [$"{bytes}", $"{growthPercent}"], ref error);
            ThrowIf(error);
        }
    }

    /// <summary>Flushes as <see cref="Flush"/> does, but waits only for a limited time.</summary>
    public void FlushWithin(TimeSpan limit)
    {
        if (!SpinWait.SpinUntil(() => IsFlushed, limit / 2)) return;
        Flush(waits: false);
        SpinWait.SpinUntil(() => IsFlushed, limit / 2);
    }

    /// <summary>Whether no flush is pending. One family shows that, because every commit writes a meta row.</summary>
    public bool IsFlushed => Number("rocksdb.num-immutable-mem-table", Meta) == 0;

    /// <summary>Lists the SST files of the column family of registers.</summary>
    public List<Table> RegisterTables()
    {
        var files = rocksdb_livefiles(_database);
        try
        {
            return [.. Enumerable.Range(0, rocksdb_livefiles_count(files))
                .Where(i => Marshal.PtrToStringUTF8(rocksdb_livefiles_column_family_name(files, i)) == FamilyNames[0])
                .Select(TableAt)];
        }
        finally
        {
            rocksdb_livefiles_destroy(files);
        }

        Table TableAt(int index)
        {
            var name = Marshal.PtrToStringUTF8(rocksdb_livefiles_name(files, index))!;
            var key = rocksdb_livefiles_smallestkey(files, index, out var length);
            var firstKey = new byte[length];
            Marshal.Copy(key, firstKey, 0, firstKey.Length);
            var rows = (long)rocksdb_livefiles_entries(files, index);
            return new(name, firstKey, rows, (long)rocksdb_livefiles_size(files, index));
        }
    }

    private HashSet<string> TableNames() => [.. RegisterTables().Select(table => table.Name)];

    /// <summary>Lists the blob files, which hold the large records, oldest first.</summary>
    private List<FileInfo> BlobFiles() =>
        [.. new DirectoryInfo(_path).GetFiles("*.blob")
            .OrderBy(file => file.Name.Length).ThenBy(file => file.Name, StringComparer.Ordinal)];

    private static int CountFitting(List<FileInfo> files, long spare) =>
        files.TakeWhile(file => (spare -= file.Length) >= 0).Count();

    /// <summary>
    /// Reads an integer property of RocksDB, by default for the registers; 0 once the database is closed.
    /// </summary>
    private long Number(string property, Family? family = null)
    {
        family ??= Registers;
        var number = 0UL;
        Interlocked.Increment(ref _uses);
        if (!_isClosed) _ = rocksdb_property_int_cf(_database, family.Handle, property, out number);
        Interlocked.Decrement(ref _uses);
        return (long)number;
    }

    /// <summary>Keeps the database open until the result is disposed.</summary>
    /// <exception cref="ObjectDisposedException">The database is closed.</exception>
    public Usage Use()
    {
        Interlocked.Increment(ref _uses);
        if (!_isClosed) return new(this);
        Interlocked.Decrement(ref _uses);
        throw new ObjectDisposedException(nameof(RocksDatabase));
    }

    /// <summary>Closes the database after waiting for calls in progress, which use memory that closing frees.</summary>
    public void Dispose()
    {
        if (_isClosed) return;
        EndUses();
        foreach (var family in _families) rocksdb_column_family_handle_destroy(family);
        rocksdb_close(_database);
        _limit.Dispose();
    }

    /// <summary>
    /// Stops a database whose folder was replaced, without closing it. Closing would write this database's manifest
    /// into the other folder, and delete files there. RocksDB keeps its memory, and its lock on the path, until the
    /// process exits.
    /// </summary>
    public void Abandon()
    {
        if (_isClosed) return;
        nint error = 0;
        rocksdb_disable_file_deletions(_database, ref error);
        if (error != 0) rocksdb_free(error);
        rocksdb_cancel_all_background_work(_database, waits: 1);
        EndUses();
    }

    private void EndUses()
    {
        _isClosed = true;
        SpinWait.SpinUntil(() => Volatile.Read(ref _uses) == 0);
        lock (_snapshots)
        {
            // Closing the database does not free its open snapshots.
            foreach (var snapshot in _snapshots.Keys) rocksdb_release_snapshot(_database, snapshot);
            _snapshots.Clear();
        }
    }

    private void ThrowIf(nint error)
    {
        if (error != 0) throw StoreErrors.Rocks(_folder, RocksException.Take(error), _isOpen);
    }

    /// <summary>One SST file of the database.</summary>
    /// <param name="Rows">
    /// Includes superseded and erased rows. 0 if unknown: with a limit on open files, RocksDB reads the counts of only
    /// 20 tables at a start, and of 20 more with each flush or compaction.
    /// </param>
    internal sealed record Table(string Name, byte[] FirstKey, long Rows, long Bytes);

    /// <summary>A guard that keeps the database open until the guard is disposed.</summary>
    internal readonly ref struct Usage(RocksDatabase database)
    {
        public void Dispose() => Interlocked.Decrement(ref database._uses);
    }

    internal sealed class Family(RocksDatabase owner, nint handle)
    {
        public nint Handle { get; } = handle;

        /// <summary>The number by which a write batch names the family.</summary>
        public uint Id { get; } = rocksdb_column_family_handle_get_id(handle);

        /// <summary>
        /// Reads a row as a crash would leave it: without writes that are neither flushed nor logged.
        /// </summary>
        /// <returns>Null when there is no such row.</returns>
        public byte[]? FindDurable(ReadOnlySpan<byte> key)
        {
            using var use = owner.Use();
            nint error = 0;
            var row = rocksdb_get_pinned_cf(owner._database, FromFiles, Handle, key, (nuint)key.Length, ref error);
            owner.ThrowIf(error);
            if (row == 0) return null;
            var value = ValueOf(row).ToArray();
            rocksdb_pinnableslice_destroy(row);
            return value;
        }

        /// <summary>Reads and decodes the record of a key.</summary>
        /// <returns>Null when there is no such row.</returns>
        /// <param name="isOnce">Whether to keep the blocks that are read out of the block cache.</param>
        public StoredRow? Find(ReadOnlySpan<byte> key, bool isOnce = true)
        {
            using var use = owner.Use();
            nint error = 0;
            var options = isOnce ? Once : WithValues;
            var row = rocksdb_get_pinned_cf(owner._database, options, Handle, key, (nuint)key.Length, ref error);
            owner.ThrowIf(error);
            if (row == 0) return null;
            try
            {
                return RecordCodec.Decode(ValueOf(row));
            }
            catch (CodecException e)
            {
                throw StoreErrors.Damaged(owner._folder, $"a record: {e.Message}", e);
            }
            finally
            {
                rocksdb_pinnableslice_destroy(row);
            }
        }

        /// <summary>Whether the memtables and the block cache have the row, or show that there is none.</summary>
        public bool IsInMemory(ReadOnlySpan<byte> key, out bool exists)
        {
            // A miss is reported as an error. A real error recurs in the fetch that follows.
            var error = LookUp(key, FromMemory, out exists);
            if (error != 0) rocksdb_free(error);
            return error == 0;
        }

        /// <summary>Reads the blocks that a lookup of the key needs into the block cache.</summary>
        public void Fetch(ReadOnlySpan<byte> key) => owner.ThrowIf(LookUp(key, WithValues, out _));

        /// <summary>Opens an iterator over all rows as they are now.</summary>
        public RocksIterator Rows() => new(rocksdb_create_iterator_cf(owner._database, WithValues, Handle));

        /// <summary>Opens an iterator over all rows that does not fill the block cache, for long scans.</summary>
        public RocksIterator RowsOnce() => new(rocksdb_create_iterator_cf(owner._database, Once, Handle));

        /// <summary>
        /// Opens an iterator over the keys of a range. Values in blob files are not read, and appear empty.
        /// </summary>
        public RocksIterator Keys(KeySpan span, bool isOnce = true) =>
            RocksIterator.Of(owner._database, Handle, span, withValues: false, snapshot: 0, isOnce);

        /// <summary>Opens an iterator over the rows of a range, as of a snapshot, or as of now if that is 0.</summary>
        public RocksIterator Rows(KeySpan span, nint snapshot, bool isOnce = true) =>
            RocksIterator.Of(owner._database, Handle, span, withValues: true, snapshot, isOnce);

        /// <summary>Looks a row up without decoding it.</summary>
        /// <returns>The error message, which the caller must free; 0 if there was no error.</returns>
        private nint LookUp(ReadOnlySpan<byte> key, nint options, out bool exists)
        {
            using var use = owner.Use();
            nint error = 0;
            var row = rocksdb_get_pinned_cf(owner._database, options, Handle, key, (nuint)key.Length, ref error);
            exists = row != 0;
            if (exists) rocksdb_pinnableslice_destroy(row);
            return error;
        }

        private static unsafe ReadOnlySpan<byte> ValueOf(nint row)
        {
            var value = rocksdb_pinnableslice_value(row, out var bytes);
            return new(value, (int)bytes);
        }
    }
}

/// <summary>Rows that RocksDB writes in one atomic step. For one thread at a time.</summary>
internal sealed class RocksBatch : SafeHandle
{
    public RocksBatch() : base(0, ownsHandle: true) => SetHandle(rocksdb_writebatch_create());

    /// <summary>Copies the <see cref="Content"/> of another batch.</summary>
    public RocksBatch(ReadOnlySpan<byte> content) : base(0, ownsHandle: true) =>
        SetHandle(rocksdb_writebatch_create_from(content, (nuint)content.Length));

    public override bool IsInvalid => handle == 0;

    /// <summary>The batch in RocksDB's encoding. Valid until the batch is changed or disposed.</summary>
    public unsafe ReadOnlySpan<byte> Content => new(rocksdb_writebatch_data(this, out var bytes), (int)bytes);

    public void Clear() => rocksdb_writebatch_clear(this);

    public void Put(RocksDatabase.Family family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) =>
        rocksdb_writebatch_put_cf(this, family.Handle, key, (nuint)key.Length, value, (nuint)value.Length);

    public void Delete(RocksDatabase.Family family, ReadOnlySpan<byte> key) =>
        rocksdb_writebatch_delete_cf(this, family.Handle, key, (nuint)key.Length);

    /// <summary>
    /// Deletes all rows of a column family with one range deletion up to 0xFF, a byte that begins no key.
    /// </summary>
    public void DeleteAll(RocksDatabase.Family family) =>
        rocksdb_writebatch_delete_range_cf(this, family.Handle, [0], 0, [0xFF], 1);

    protected override bool ReleaseHandle()
    {
        rocksdb_writebatch_destroy(handle);
        return true;
    }
}
