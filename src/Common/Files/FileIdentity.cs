using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv;

/// <summary>Tells whether two descriptors or paths lead to the same file, pipe or socket.</summary>
internal static class FileIdentity
{
    /// <summary>
    /// The leading bytes of <c>struct stat</c> that identify a file. Its layout varies, but always begins with device
    /// and inode.
    /// </summary>
    private const int IdentityBytes = 16;

    private const int StatBytes = 512;

    private static bool _hasExtendedStatus = OperatingSystem.IsLinux();

    /// <summary>
    /// Whether an open file's path now leads to no file or, except on Windows, to another one. A path that cannot be
    /// examined, as during an outage of a network disk, proves neither.
    /// </summary>
    public static bool IsGoneFromPath(SafeFileHandle file, string path)
    {
        if (IsSame()) return false;
        try
        {
            _ = File.GetAttributes(path);
            return !OperatingSystem.IsWindows() && !IsSame();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is FileNotFoundException or DirectoryNotFoundException;
        }

        bool IsSame() => AreSame(path, (int)file.DangerousGetHandle());
    }

    /// <summary>
    /// Reads the device and inode of a file on Linux, which no other file gets while this one is open. Unlike
    /// <c>stat</c>, it does not ask for the timestamps: that would make the next write to the file update its inode.
    /// </summary>
    /// <param name="path">The path in UTF-8, followed by a zero byte.</param>
    /// <returns>Null if the path cannot be examined, or the system has no <c>statx</c>.</returns>
    public static (ulong Device, ulong Inode)? Of(byte[] path)
    {
        const int WorkingDirectory = -100, InodeMask = 0x100;
        const int InodeAt = 4, DeviceAt = 17; // in struct statx, counted in 64-bit words
        if (!_hasExtendedStatus) return null;
        Span<ulong> status = stackalloc ulong[32];
        try
        {
            if (ExtendedStatus(WorkingDirectory, path, flags: 0, InodeMask, ref status[0]) != 0) return null;
            return (status[DeviceAt], status[InodeAt]);
        }
        catch (EntryPointNotFoundException)
        {
            _hasExtendedStatus = false; // musl before 1.2.5
            return null;
        }
    }

    /// <param name="path">The path to compare; null for standard output.</param>
    /// <returns>False on Windows, where it is not determined.</returns>
    public static bool AreSame(string? path, int descriptor)
    {
        if (OperatingSystem.IsWindows()) return false;
        var (first, second) = (new byte[StatBytes], new byte[StatBytes]);
        try
        {
            return (path is null ? Status(1, first) : Status(Encoding.UTF8.GetBytes(path + '\0'), first)) == 0
                && Status(descriptor, second) == 0
                && first.AsSpan(0, IdentityBytes).SequenceEqual(second.AsSpan(0, IdentityBytes));
        }
        catch (EntryPointNotFoundException)
        {
            return Linked(path ?? "/proc/self/fd/1") == Linked($"/proc/self/fd/{descriptor}"); // glibc before 2.33
        }

        static string Linked(string name) => new FileInfo(name).LinkTarget ?? Path.GetFullPath(name);
    }

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ExtendedStatus(int directory, byte[] path, int flags, int mask, ref ulong status);

    [DllImport("libc", EntryPoint = "fstat")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Status(int descriptor, [Out] byte[] status);

    [DllImport("libc", EntryPoint = "stat")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Status(byte[] path, [Out] byte[] status);
}
