using static OrleansKv.Storage.RocksNative;

namespace OrleansKv.Storage;

/// <summary>
/// How RocksDB is configured: one set of options for the database, one for each column family. An open database has
/// copies of them.
/// </summary>
internal sealed class RocksOptions : IDisposable
{
    /// <summary>How far the manifest may grow beyond its initial size, if that exceeds the usual limit.</summary>
    public const int ManifestGrowthPercent = 500;

    private const int PointInTime = 2; // the log ends at the first damaged record
    private const int SkipDamaged = 3;
    private const int Warnings = 2;
    private const int CountersOnly = 1; // a level of statistics
    private const int BitsPerKey = 10; // of the bloom filters: 1% of false positives
    private const int FilesOfLevel = 8;
    private const int MiB = 1024 * 1024;
    private const int ManyFiles = 64 * 1024;

    private readonly nint[] _families;

    public RocksOptions(StoreOptions options, CompactionLimit limit)
    {
        var cache = rocksdb_cache_create_hyper_clock((nuint)options.BlockCacheBytes, 0);
        Database = OfDatabase(options);
        rocksdb_options_set_sst_file_manager(Database, limit.Handle);
        _families = [OfRegisters(options, cache), OfFamily(options, cache), OfFamily(options, cache)];
        rocksdb_cache_destroy(cache); // the options keep it alive
    }

    public nint Database { get; }

    /// <summary>The options of the column families of the registers, the changes and the meta rows.</summary>
    public ReadOnlySpan<nint> Families => _families;

    /// <summary>The size limit of the manifest, and of RocksDB's own message log.</summary>
    public static long BookkeepingBytes(StoreOptions options) => options.WithinQuota(MiB, parts: 128);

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
        rocksdb_options_set_wal_recovery_mode(handle, options.ToleratesLogGaps ? SkipDamaged : PointInTime);
        // Below feature level 6, detects a missing log when a newer one is present. The sync mark alone would not,
        // because it only names the last commit.
        rocksdb_options_set_track_and_verify_wals(handle, (byte)(options.ToleratesLogGaps ? 0 : 1));
        rocksdb_options_set_paranoid_checks(handle, (byte)(options.IsSalvage ? 0 : 1));
        // There is one writer: nothing is gained by concurrent inserts, or by waiting for others.
        rocksdb_options_set_allow_concurrent_memtable_write(handle, 0);
        rocksdb_options_set_enable_write_thread_adaptive_yield(handle, 0);
        rocksdb_options_set_db_write_buffer_size(handle, (nuint)options.MemtableBytes);
        // The write-ahead log has every unflushed commit, and the folder may no longer be this database's.
        rocksdb_options_set_avoid_flush_during_shutdown(handle, 1);
        // Without a limit, RocksDB keeps all files open: several thousand for 100 GB.
        if (new OpenFiles(options.OpenFileLimit ?? OpenFiles.Current.Limit) is { Limit: < ManyFiles } files)
            rocksdb_options_set_max_open_files(handle, files.Database);
        rocksdb_options_set_use_direct_reads(handle, (byte)(options.HasDirectReads ? 1 : 0));
        if (options.LoadsIndexes)
        {
            rocksdb_options_enable_statistics(handle);
            rocksdb_options_set_statistics_level(handle, CountersOnly);
        }
        // Let the operating system read ahead. RocksDB's own read-ahead restarts with each page of a long scan, and
        // does not cover blob files.
        rocksdb_options_set_advise_random_on_open(handle, 0);
        rocksdb_options_set_recycle_log_file_num(handle, options.OldLog == OldLog.Recycled ? 1u : 0u);
        // Allocate no space in advance: a nearly full disk needs it for other files.
        rocksdb_options_set_allow_fallocate(handle, 0);
        // One flush and two compactions. Reclaiming space can occupy one for minutes, and commits stall if new files
        // are not merged meanwhile. RocksDB starts the second one only when those files pile up.
        rocksdb_options_set_max_background_jobs(handle, 3);
        rocksdb_options_set_bytes_per_sync(handle, MiB);
        rocksdb_options_set_stats_dump_period_sec(handle, 0);
        rocksdb_options_set_stats_persist_period_sec(handle, 0);
        rocksdb_options_set_info_log_level(handle, Warnings);
        rocksdb_options_set_keep_log_file_num(handle, 2);
        var bookkeepingBytes = (nuint)BookkeepingBytes(options);
        rocksdb_options_set_max_log_file_size(handle, bookkeepingBytes);
        // Every flush and compaction appends to the manifest, which by default is rewritten only at 1 GiB. For a store
        // of many files, RocksDB raises this limit to six times the size of a new manifest.
        rocksdb_options_set_max_manifest_file_size(handle, bookkeepingBytes);
        rocksdb_options_set_max_manifest_space_amp_pct(handle, ManifestGrowthPercent);
        // Closing rewrites a manifest that was damaged after the store's last check.
        rocksdb_options_set_verify_manifest_content_on_close(handle, 1);
        return handle;
    }

    private static nint OfRegisters(StoreOptions options, nint cache) => OfFamily(
        options, cache,
        // Only registers are looked up by their keys.
        $"block_based_table_factory.filter_policy=bloomfilter:{BitsPerKey}",
        // Most keys of a large store are not in the memtables, and searching those takes 20% of a read's time.
        "memtable_whole_key_filtering=true",
        // The filter's size as a fraction of the memtable: 10 bits for a row of 250 bytes.
        "memtable_prefix_bloom_size_ratio=5e-3",
        // Large records are kept out of the levels, so that compaction does not copy them again and again.
        "enable_blob_files=true",
        $"min_blob_size={options.BlobBytes}",
        $"blob_file_size={options.MemtableBytes}",
        // Blobs are compressed only once, and one by one, where LZ4 would gain little.
        $"blob_compression_type={(options.IsCompressed ? "kZSTD" : "kNoCompression")}",
        "blob_compression_opts={level=1}");

    /// <summary>Creates the native options of a column family.</summary>
    /// <param name="more">Options as RocksDB names them in its OPTIONS files.</param>
    private static nint OfFamily(StoreOptions options, nint cache, params string[] more)
    {
        var handle = rocksdb_options_create();
        var table = rocksdb_block_based_options_create();
        rocksdb_block_based_options_set_block_cache(table, cache);
        rocksdb_options_set_block_based_table_factory(handle, table);
        rocksdb_block_based_options_destroy(table);
        rocksdb_options_set_blob_cache(handle, cache);
        string[] all =
        [
            $"write_buffer_size={options.MemtableBytes}",
            "max_write_buffer_number=3",
            "level_compaction_dynamic_level_bytes=true",
            $"compression={(options.IsCompressed ? "kLZ4Compression" : "kNoCompression")}",
            $"target_file_size_base={options.LevelBytes / FilesOfLevel}",
            $"max_bytes_for_level_base={options.LevelBytes}",
            $"max_compaction_bytes={options.LevelBytes}",
            // Otherwise the blocks of deleted files would fill a large cache, however small the store is.
            "uncache_aggressiveness=300",
            "block_based_table_factory.block_size=8192",
            $"block_based_table_factory.cache_index_and_filter_blocks={(options.LoadsIndexes ? "false" : "true")}",
            "block_based_table_factory.pin_l0_filter_and_index_blocks_in_cache=true",
            .. more,
        ];
        nint error = 0;
        var configured = rocksdb_options_create();
        rocksdb_get_options_from_string(handle, string.Join(';', all), configured, ref error);
        rocksdb_options_destroy(handle);
        return error == 0 ? configured : throw RocksException.Take(error);
    }
}
