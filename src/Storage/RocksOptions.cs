using static OrleansKv.Storage.RocksNative;

namespace OrleansKv.Storage;

/// <summary>
/// How RocksDB is configured: one set of options for the database, one for each column family. An open database has
/// copies of them.
/// </summary>
internal sealed class RocksOptions : IDisposable
{
    private const int PointInTime = 2; // the log ends at the first damaged record
    private const int SkipDamaged = 3;
    private const int Warnings = 2;
    private const int Uncompressed = 0;
    private const int BitsPerKey = 10; // of the bloom filters: 1% of false positives
    private const double MemtableFilterShare = 0.005; // of its bytes: 10 bits for a row of 250 bytes
    private const int SmallQuota = 8; // times the size of the logs
    private const int FilesOfLevel = 8;
    private const int MiB = 1024 * 1024;
    private const int ManyFiles = 64 * 1024;

    private readonly nint[] _families;

    public RocksOptions(StoreOptions options, CompactionLimit limit)
    {
        var cache = rocksdb_cache_create_hyper_clock((nuint)options.BlockCacheBytes, 0);
        Database = OfDatabase(options);
        rocksdb_options_set_sst_file_manager(Database, limit.Handle);
        _families = [OfRegisters(options, cache), OfSmallRows(options, cache), OfSmallRows(options, cache)];
        rocksdb_cache_destroy(cache); // the options keep it alive
    }

    public nint Database { get; }

    /// <summary>Of the registers, the changes and the meta rows.</summary>
    public ReadOnlySpan<nint> Families => _families;

    public void Dispose()
    {
        rocksdb_options_destroy(Database);
        foreach (var family in _families) rocksdb_options_destroy(family);
    }

    private static nint OfDatabase(StoreOptions options)
    {
        var handle = rocksdb_options_create();
        rocksdb_options_set_create_if_missing(handle, 1);
        rocksdb_options_set_create_missing_column_families(handle, 1);
        // All families are flushed together, so that losing the end of the manifest loses the newest commits of all.
        rocksdb_options_set_atomic_flush(handle, 1);
        rocksdb_options_set_wal_recovery_mode(handle, options.IsSalvage ? SkipDamaged : PointInTime);
        // It notices that an older log is missing while a newer one is there. RocksDB's own crash tests
        // (tools/db_crashtest.py) switch it off, because their stress test does not pass with it yet, and recycled
        // logs, which lose data if a number is left out between two writes: here none is.
        rocksdb_options_set_track_and_verify_wals(handle, (byte)(options.IsSalvage ? 0 : 1));
        rocksdb_options_set_paranoid_checks(handle, (byte)(options.IsSalvage ? 0 : 1));
        // There is one writer: nothing is gained by concurrent inserts, or by waiting for others.
        rocksdb_options_set_allow_concurrent_memtable_write(handle, 0);
        rocksdb_options_set_enable_write_thread_adaptive_yield(handle, 0);
        rocksdb_options_set_db_write_buffer_size(handle, (nuint)options.MemtableBytes);
        rocksdb_options_set_max_total_wal_size(handle, (ulong)options.LogBytes);
        // Otherwise all files stay open, several thousand with a hundred gigabytes.
        if (OpenFiles.Current is { Limit: < ManyFiles } files)
            rocksdb_options_set_max_open_files(handle, files.Database);
        rocksdb_options_set_use_direct_reads(handle, (byte)(options.HasDirectReads ? 1 : 0));
        // A log that is written over an older one has its size and its blocks already, so a sync writes only data. The
        // spare log takes up to LogBytes, which a small disk or quota has no room for.
        var hasRoom = options.HasSpareLog
            && (options.QuotaBytes is not { } quota || quota >= SmallQuota * options.LogBytes);
        rocksdb_options_set_recycle_log_file_num(handle, hasRoom ? 1u : 0u);
        // On a full disk, space that is allocated in advance is missing elsewhere.
        rocksdb_options_set_allow_fallocate(handle, 0);
        rocksdb_options_set_max_background_jobs(handle, 2);
        rocksdb_options_set_bytes_per_sync(handle, MiB);
        rocksdb_options_set_stats_dump_period_sec(handle, 0);
        rocksdb_options_set_stats_persist_period_sec(handle, 0);
        rocksdb_options_set_info_log_level(handle, Warnings);
        rocksdb_options_set_keep_log_file_num(handle, 2);
        rocksdb_options_set_max_log_file_size(handle, MiB);
        return handle;
    }

    private static nint OfRegisters(StoreOptions options, nint cache)
    {
        var handle = OfSmallRows(options, cache);
        // Most keys of a large store are not among the rows in memory, and searching those is a fifth of a read.
        rocksdb_options_set_memtable_whole_key_filtering(handle, 1);
        rocksdb_options_set_memtable_prefix_bloom_size_ratio(handle, MemtableFilterShare);
        // Large records are kept out of the levels, so that compaction does not copy them again and again.
        rocksdb_options_set_enable_blob_files(handle, 1);
        rocksdb_options_set_min_blob_size(handle, (ulong)options.BlobBytes);
        rocksdb_options_set_blob_file_size(handle, (ulong)options.MemtableBytes);
        return handle;
    }

    private static nint OfSmallRows(StoreOptions options, nint cache)
    {
        var handle = rocksdb_options_create();
        rocksdb_options_set_write_buffer_size(handle, (nuint)options.MemtableBytes);
        rocksdb_options_set_max_write_buffer_number(handle, 3);
        rocksdb_options_set_level_compaction_dynamic_level_bytes(handle, 1);
        rocksdb_options_set_compression(handle, Uncompressed);
        rocksdb_options_set_target_file_size_base(handle, (ulong)options.LevelBytes / FilesOfLevel);
        rocksdb_options_set_max_bytes_for_level_base(handle, (ulong)options.LevelBytes);
        rocksdb_options_set_max_compaction_bytes(handle, (ulong)options.LevelBytes);
        var table = rocksdb_block_based_options_create();
        rocksdb_block_based_options_set_block_cache(table, cache);
        rocksdb_block_based_options_set_block_size(table, 8 * 1024);
        rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom_full(BitsPerKey));
        rocksdb_options_set_block_based_table_factory(handle, table);
        rocksdb_block_based_options_destroy(table);
        return handle;
    }
}

/// <summary>Keeps RocksDB from beginning a compaction that could fill the disk, on which commits would fail.</summary>
/// <remarks>
/// RocksDB refuses a compaction if all files, its inputs and a buffer exceed the allowed space. It also fails all
/// writes once the files alone reach it. A terabyte added to both values keeps the first check and disables the second.
/// Large records are not among the inputs: <see cref="SpaceReclaimer"/> copies only as many as fit.
/// </remarks>
internal sealed class CompactionLimit : IDisposable
{
    private const long Excess = 1L << 40;

    /// <param name="kept">Bytes of the disk that are left to commits.</param>
    public CompactionLimit(long kept)
    {
        var environment = rocksdb_create_default_env();
        Handle = rocksdb_sst_file_manager_create(environment);
        rocksdb_env_destroy(environment);
        rocksdb_sst_file_manager_set_compaction_buffer_size(Handle, (ulong)(Excess + kept));
    }

    public nint Handle { get; }

    /// <param name="free">Bytes of the disk.</param>
    public void Adjust(long free) => rocksdb_sst_file_manager_set_max_allowed_space_usage(
        Handle, rocksdb_sst_file_manager_get_total_size(Handle) + (ulong)(Excess + free));

    public void Dispose() => rocksdb_sst_file_manager_destroy(Handle);
}
