using System.Runtime.InteropServices;

namespace OrleansKv.Silo;

/// <summary>
/// Exits the process even if its disk hangs. RocksDB's exit handler would wait for a flush or compaction forever.
/// </summary>
internal static class BoundedExit
{
    private static readonly TimeSpan LongestExit = TimeSpan.FromSeconds(2);

    public static void Run(int code)
    {
        using var limit = OperatingSystem.IsWindows()
            ? null
            : TimeProvider.System.CreateTimer(
                _ => ExitWithoutHandlers(code), null, LongestExit, Timeout.InfiniteTimeSpan);
        Environment.Exit(code);
    }

    [DllImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern void ExitWithoutHandlers(int code);
}
