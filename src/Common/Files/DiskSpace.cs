using System.Runtime.InteropServices;

namespace OrleansKv;

/// <summary>The free space and the size of the disk that holds a folder.</summary>
internal readonly record struct DiskSpace(long FreeBytes, long TotalBytes)
{
    /// <remarks>On Windows, DriveInfo knows only drive letters: neither shares nor disks mounted on a folder.</remarks>
    /// <exception cref="DriveNotFoundException">The folder does not exist.</exception>
    public static DiskSpace Of(string folder)
    {
        folder = Path.GetFullPath(folder);
        if (!OperatingSystem.IsWindows())
        {
            var disk = new DriveInfo(folder);
            return new(disk.AvailableFreeSpace, disk.TotalSize);
        }
        return GetSpace(folder.TrimEnd('\\') + '\\', out var free, out var total, out _)
            ? new(free, total)
            : throw new DriveNotFoundException($"{folder}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [DllImport("kernel32", EntryPoint = "GetDiskFreeSpaceExW", CharSet = CharSet.Unicode, SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static extern bool GetSpace(string folder, out long available, out long total, out long free);
}
