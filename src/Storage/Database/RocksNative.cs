using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

[assembly: DisableRuntimeMarshalling] // lets the calls be compiled ahead of time

namespace OrleansKv.Storage;

/// <summary>
/// The functions of RocksDB's C interface that the store calls, as in its header rocksdb/c.h. The package supplies the
/// library; its own bindings look up 2,900 functions by reflection in each process, which takes half a second.
/// </summary>
/// <remarks>
/// An error parameter must be 0 before the call. A nonzero error afterward must be passed to
/// <see cref="RocksException.Take"/>. A <c>nint</c> is the address of a C++ object, which its creator must destroy.
/// </remarks>
internal static partial class RocksNative
{
    private const string Library = "rocksdb";

    private static readonly Lazy<nint> Loaded = new(Open);

    /// <summary>Loads the native library. Call it before any other function; repeated calls are harmless.</summary>
    /// <exception cref="StoreException">The library is missing, or does not run on this system.</exception>
    public static void Load() => _ = Loaded.Value;

    /// <summary>
    /// Turns off RocksDB's performance counters for this thread. By default they count every key comparison.
    /// </summary>
    public static void StopCounting() => rocksdb_set_perf_level(1);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint rocksdb_open_column_families(
        nint options, string path, int families, string[] names, ReadOnlySpan<nint> familyOptions,
        Span<nint> handles, ref nint error);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint rocksdb_open_for_read_only_column_families(
        nint options, string path, int families, string[] names, ReadOnlySpan<nint> familyOptions,
        Span<nint> handles, byte errorIfLogExists, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_close(nint database);

    [LibraryImport(Library)]
    public static partial void rocksdb_disable_file_deletions(nint database, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_cancel_all_background_work(nint database, byte waits);

    [LibraryImport(Library)]
    public static partial void rocksdb_column_family_handle_destroy(nint family);

    [LibraryImport(Library)]
    public static partial uint rocksdb_column_family_handle_get_id(nint family);

    [LibraryImport(Library)]
    public static partial void rocksdb_free(nint memory);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int rocksdb_property_int_cf(nint database, nint family, string name, out ulong value);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial nint rocksdb_property_value_cf(nint database, nint family, string name);

    [LibraryImport(Library)]
    public static partial nint rocksdb_livefiles(nint database);

    [LibraryImport(Library)]
    public static partial int rocksdb_livefiles_count(nint files);

    /// <returns>A C string that the file list owns; do not free it.</returns>
    [LibraryImport(Library)]
    public static partial nint rocksdb_livefiles_name(nint files, int index);

    /// <returns>A C string that the file list owns; do not free it.</returns>
    [LibraryImport(Library)]
    public static partial nint rocksdb_livefiles_column_family_name(nint files, int index);

    [LibraryImport(Library)]
    public static partial ulong rocksdb_livefiles_entries(nint files, int index);

    [LibraryImport(Library)]
    public static partial nuint rocksdb_livefiles_size(nint files, int index);

    [LibraryImport(Library)]
    public static partial nint rocksdb_livefiles_smallestkey(nint files, int index, out nuint length);

    [LibraryImport(Library)]
    public static partial void rocksdb_livefiles_destroy(nint files);

    [LibraryImport(Library)]
    public static partial nint rocksdb_livefiles_storage_info_options_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_livefiles_storage_info_options_set_wal_size_for_flush(nint options, ulong value);

    [LibraryImport(Library)]
    public static partial nint rocksdb_get_livefiles_storage_info(nint database, nint options, ref nint error);

    [LibraryImport(Library)]
    public static partial nuint rocksdb_livefiles_storage_info_count(nint files);

    /// <returns>A C string that the file list owns; do not free it.</returns>
    [LibraryImport(Library)]
    public static partial nint rocksdb_livefiles_storage_info_relative_filename(nint files, nuint index);

    [LibraryImport(Library)]
    public static partial ulong rocksdb_livefiles_storage_info_size(nint files, nuint index);

    [LibraryImport(Library)]
    public static partial void rocksdb_livefiles_storage_info_destroy(nint files);

    [LibraryImport(Library)]
    public static partial nint rocksdb_checkpoint_object_create(nint database, ref nint error);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_checkpoint_create(
        nint checkpoint, string path, ulong logBytesForFlush, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_checkpoint_object_destroy(nint checkpoint);

    // Reading

    [LibraryImport(Library)]
    public static partial nint rocksdb_get_pinned_cf(
        nint database, nint options, nint family, ReadOnlySpan<byte> key, nuint keyBytes, ref nint error);

    [LibraryImport(Library)]
    public static unsafe partial byte* rocksdb_pinnableslice_value(nint slice, out nuint bytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_pinnableslice_destroy(nint slice);

    [LibraryImport(Library)]
    public static partial nint rocksdb_readoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_allow_unprepared_value(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_fill_cache(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_read_tier(nint options, int tier);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_iterate_lower_bound(nint options, nint key, nuint keyBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_iterate_upper_bound(nint options, nint key, nuint keyBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_set_snapshot(nint options, nint snapshot);

    [LibraryImport(Library)]
    public static partial nint rocksdb_create_snapshot(nint database);

    [LibraryImport(Library)]
    public static partial void rocksdb_release_snapshot(nint database, nint snapshot);

    [LibraryImport(Library)]
    public static partial void rocksdb_readoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial nint rocksdb_create_iterator_cf(nint database, nint options, nint family);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_destroy(nint iterator);

    [LibraryImport(Library), SuppressGCTransition] // it only reads a field, and is called for every row
    public static partial byte rocksdb_iter_valid(nint iterator);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_seek_to_first(nint iterator);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_seek(nint iterator, ReadOnlySpan<byte> key, nuint keyBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_seek_to_last(nint iterator);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_next(nint iterator);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_prev(nint iterator);

    [LibraryImport(Library), SuppressGCTransition]
    public static unsafe partial byte* rocksdb_iter_key(nint iterator, out nuint bytes);

    [LibraryImport(Library), SuppressGCTransition]
    public static unsafe partial byte* rocksdb_iter_value(nint iterator, out nuint bytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_iter_get_error(nint iterator, ref nint error);

    // Writing

    [LibraryImport(Library)]
    public static partial void rocksdb_set_perf_level(int level);

    [LibraryImport(Library)]
    public static partial void rocksdb_write(nint database, nint options, RocksBatch batch, ref nint error);

    [LibraryImport(Library)]
    public static partial nint rocksdb_writeoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_writeoptions_set_sync(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_writeoptions_disable_WAL(nint options, int value);

    [LibraryImport(Library)]
    public static partial nint rocksdb_writebatch_create();

    [LibraryImport(Library)]
    public static partial nint rocksdb_writebatch_create_from(ReadOnlySpan<byte> content, nuint bytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_destroy(nint batch);

    [LibraryImport(Library)]
    public static unsafe partial byte* rocksdb_writebatch_data(RocksBatch batch, out nuint bytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_clear(RocksBatch batch);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_put_cf(
        RocksBatch batch, nint family, ReadOnlySpan<byte> key, nuint keyBytes, ReadOnlySpan<byte> value,
        nuint valueBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_delete_cf(
        RocksBatch batch, nint family, ReadOnlySpan<byte> key, nuint keyBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_writebatch_delete_range_cf(
        RocksBatch batch, nint family, ReadOnlySpan<byte> from, nuint fromBytes, ReadOnlySpan<byte> to, nuint toBytes);

    // Flushing and compacting

    [LibraryImport(Library)]
    public static partial nint rocksdb_flushoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_flushoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_flushoptions_set_wait(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_flushoptions_set_allow_write_stall(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_flush_cfs(
        nint database, nint options, ReadOnlySpan<nint> families, int count, ref nint error);

    [LibraryImport(Library)]
    public static partial nint rocksdb_compactoptions_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_allow_write_stall(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_exclusive_manual_compaction(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_bottommost_level_compaction(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_blob_garbage_collection_policy(nint options, int value);

    [LibraryImport(Library)]
    public static partial void rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(
        nint options, double value);

    [LibraryImport(Library)]
    public static partial void rocksdb_compact_range_cf_opt(
        nint database, nint family, nint options, nint start, nuint startBytes, nint end, nuint endBytes);

    [LibraryImport(Library)]
    public static partial void rocksdb_disable_manual_compaction(nint database);

    [LibraryImport(Library)]
    public static partial nint rocksdb_create_default_env();

    [LibraryImport(Library)]
    public static partial void rocksdb_env_destroy(nint environment);

    [LibraryImport(Library)]
    public static partial nint rocksdb_sst_file_manager_create(nint environment);

    [LibraryImport(Library)]
    public static partial void rocksdb_sst_file_manager_destroy(nint manager);

    [LibraryImport(Library)]
    public static partial ulong rocksdb_sst_file_manager_get_total_size(nint manager);

    [LibraryImport(Library)]
    public static partial void rocksdb_sst_file_manager_set_max_allowed_space_usage(nint manager, ulong value);

    [LibraryImport(Library)]
    public static partial void rocksdb_sst_file_manager_set_compaction_buffer_size(nint manager, ulong value);

    // Options

    [LibraryImport(Library)]
    public static partial nint rocksdb_options_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_options_destroy(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_create_if_missing(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_create_missing_column_families(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_use_direct_reads(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_atomic_flush(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_advise_random_on_open(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_wal_recovery_mode(nint options, int value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_paranoid_checks(nint options, byte value);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_options_set_wal_dir(nint options, string path);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_track_and_verify_wals(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_allow_concurrent_memtable_write(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_enable_write_thread_adaptive_yield(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_db_write_buffer_size(nint options, nuint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_max_open_files(nint options, int value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_avoid_flush_during_shutdown(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_recycle_log_file_num(nint options, nuint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_max_background_jobs(nint options, int value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_allow_fallocate(nint options, byte value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_bytes_per_sync(nint options, ulong value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_enable_statistics(nint options);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_statistics_level(nint options, int level);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_stats_dump_period_sec(nint options, uint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_stats_persist_period_sec(nint options, uint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_info_log_level(nint options, int value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_keep_log_file_num(nint options, nuint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_max_log_file_size(nint options, nuint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_max_manifest_file_size(nint options, nuint value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_max_manifest_space_amp_pct(nint options, int value);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_verify_manifest_content_on_close(nint options, byte value);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_set_db_options(
        nint database, int count, string[] names, string[] values, ref nint error);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_sst_file_manager(nint options, nint manager);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_block_based_table_factory(nint options, nint table);

    [LibraryImport(Library)]
    public static partial void rocksdb_options_set_blob_cache(nint options, nint cache);

    [LibraryImport(Library, StringMarshalling = StringMarshalling.Utf8)]
    public static partial void rocksdb_get_options_from_string(nint from, string text, nint to, ref nint error);

    [LibraryImport(Library)]
    public static partial nint rocksdb_block_based_options_create();

    [LibraryImport(Library)]
    public static partial void rocksdb_block_based_options_destroy(nint table);

    [LibraryImport(Library)]
    public static partial void rocksdb_block_based_options_set_block_cache(nint table, nint cache);

    [LibraryImport(Library)]
    public static partial nint rocksdb_cache_create_hyper_clock(nuint bytes, nuint bytesPerEntry);

    [LibraryImport(Library)]
    public static partial void rocksdb_cache_destroy(nint cache);

    /// <summary>
    /// Whether a runtime identifier implies musl. Alpine's own .NET names only the distribution: alpine.3.22-x64.
    /// </summary>
    internal static bool IsMusl(string runtime) =>
        runtime.Contains("musl", StringComparison.Ordinal) || runtime.StartsWith("alpine", StringComparison.Ordinal);

    /// <summary>Loads the RocksDB library for this platform. The build for musl has a different file name.</summary>
    private static nint Open()
    {
        var isMusl = IsMusl(RuntimeInformation.RuntimeIdentifier);
        var assembly = typeof(RocksNative).Assembly;
        try
        {
            var handle = NativeLibrary.Load(isMusl ? $"{Library}-musl" : Library, assembly, null);
            NativeLibrary.SetDllImportResolver(assembly, (name, _, _) => name == Library ? handle : 0);
            return handle;
        }
        catch (Exception e) when (e is DllNotFoundException or BadImageFormatException)
        {
            throw StoreErrors.NoLibrary(RuntimeInformation.RuntimeIdentifier, e.Message);
        }
    }
}

/// <summary>An error reported by RocksDB, with RocksDB's own message.</summary>
internal sealed class RocksException(string message) : Exception(message)
{
    /// <summary>Creates an exception from the error string of a native call, and frees that string.</summary>
    public static RocksException Take(nint error)
    {
        var message = Marshal.PtrToStringUTF8(error)!;
        RocksNative.rocksdb_free(error);
        return new(message);
    }
}
