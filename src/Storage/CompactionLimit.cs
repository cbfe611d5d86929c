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
