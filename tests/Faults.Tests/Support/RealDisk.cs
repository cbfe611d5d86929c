using System.Runtime.CompilerServices;

namespace OrleansKv.Faults;

/// <summary>test.sh puts temporary files in memory, but faults must meet syncs that take time.</summary>
internal static class RealDisk
{
    [ModuleInitializer]
    internal static void Use()
    {
        if (Path.GetTempPath().StartsWith("/dev/shm/", StringComparison.Ordinal))
            Environment.SetEnvironmentVariable("TMPDIR", null);
    }
}
