using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace OrleansKv.Storage.Tests;

/// <summary>Holds RocksDB's background work, so that a flush stays in progress.</summary>
internal static class PausedFlushes
{
    public static void PauseFlushes(this RocksStore store) => rocksdb_pause_background_work(HandleOf(store.Database));

    public static void ResumeFlushes(this RocksStore store) =>
        rocksdb_continue_background_work(HandleOf(store.Database));

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_database")]
    private static extern ref nint HandleOf(RocksDatabase database);

    [DllImport("rocksdb")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void rocksdb_pause_background_work(nint database);

    [DllImport("rocksdb")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void rocksdb_continue_background_work(nint database);
}
