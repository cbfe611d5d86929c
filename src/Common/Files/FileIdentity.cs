using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv;

/// <summary>Tells whether two descriptors or paths lead to the same file, pipe or socket.</summary>
public static class FileIdentity
{
    /// <summary>
    /// The leading bytes of <c>struct stat</c> that identify a file. Its layout varies, but always begins with device
    /// and inode.
    /// </summary>
    private const int IdentityBytes = 16;

    private const int StatBytes = 512;

    /// <summary>
    /// Whether an open file's path now leads to no file or, except on Windows, to another one. A path that cannot be
    /// examined, as during an outage of a network disk, proves neither.
    /// </summary>
    public static bool HasLeft(SafeFileHandle file, string path)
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

    [DllImport("libc", EntryPoint = "fstat")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Status(int descriptor, [Out] byte[] status);

    [DllImport("libc", EntryPoint = "stat")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Status(byte[] path, [Out] byte[] status);
}
