using System.Globalization;
using System.Runtime.InteropServices;
using static OrleansKv.Storage.RocksNative;

namespace OrleansKv.Storage;

/// <summary>Keeps RocksDB from beginning a compaction that could fill the disk, on which commits would fail.</summary>
/// <remarks>
/// RocksDB refuses a compaction if all files, its inputs and a buffer exceed the allowed space. It also fails all
/// writes once the files alone reach it. A terabyte added to both values keeps the first check and disables the second.
/// Large records are not among the inputs: <see cref="SpaceReclaimer"/> copies only as many as fit.
/// </remarks>
internal sealed class CompactionLimit : IDisposable
{
    private const long Excess = 1L << 40;

    /// <param name="kept">The disk space, in bytes, that compactions must leave free for commits.</param>
    public CompactionLimit(long kept)
    {
        var environment = rocksdb_create_default_env();
        Handle = rocksdb_sst_file_manager_create(environment);
        rocksdb_env_destroy(environment);
        rocksdb_sst_file_manager_set_compaction_buffer_size(Handle, (ulong)(Excess + kept));
    }

    public nint Handle { get; }

    /// <summary>
    /// The size of level 0 and of the level that it is merged with. That compaction takes all their files, however many
    /// have piled up; the others are bounded by <see cref="StoreOptions.LevelBytes"/>.
    /// </summary>
    public static long MergeBytes(nint database, nint family)
    {
        const int HeaderLines = 2; // then a line for each level: its number, its files, its MiB
        _ = rocksdb_property_int_cf(database, family, "rocksdb.base-level", out var first);
        var text = rocksdb_property_value_cf(database, family, "rocksdb.levelstats");
        var levels = Marshal.PtrToStringUTF8(text)!.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        rocksdb_free(text);
        return levels.Skip(HeaderLines).Take((int)first + 1) // the levels between them are empty
            .Sum(line => long.Parse(line.AsSpan(line.LastIndexOf(' ')), CultureInfo.InvariantCulture)) << 20;
    }

    /// <summary>Limits compactions to the space that is free now.</summary>
    /// <param name="free">The free bytes on the disk.</param>
    public void Adjust(long free) => rocksdb_sst_file_manager_set_max_allowed_space_usage(
        Handle, rocksdb_sst_file_manager_get_total_size(Handle) + (ulong)(Excess + free));

    public void Dispose() => rocksdb_sst_file_manager_destroy(Handle);
}
