using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv;

/// <summary>
/// Writes and renames files so that they survive a power failure. A rename is durable only once the folder is synced,
/// and could otherwise reach the disk before the file's content.
/// </summary>
public static class DurableFile
{
    /// <summary>The suffix of a file that is still being written. A leftover file with that name is deleted.</summary>
    public const string Unfinished = ".new";

    private const int NotSupported = 22; // EINVAL: some network file systems cannot sync a folder
    private const int CloseOnExec = 0x80000; // of Linux

    /// <summary>
    /// Writes or replaces a file in one step. Only its owner can read it, and a link of that name is replaced instead
    /// of followed.
    /// </summary>
    public static void WritePrivate(string path, string text) => WritePrivate(path, Encoding.UTF8.GetBytes(text));

    /// <inheritdoc cref="WritePrivate(string, string)"/>
    public static void WritePrivate(string path, byte[] content)
    {
        var whole = path + Unfinished;
        File.Delete(whole);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        using (var file = new FileStream(whole, options))
        {
            file.Write(content);
            file.Flush(flushToDisk: true);
        }
        Rename(whole, path, overwrite: true);
    }

    /// <summary>Renames a file or folder whose content is already synced, and makes the new name durable.</summary>
    /// <param name="overwrite">Whether a file of the new name is replaced; otherwise it is an IOException.</param>
    public static void Rename(string path, string newPath, bool overwrite = false)
    {
#pragma warning disable RS0030 // what is synced here is missing elsewhere
        if (Directory.Exists(path)) Directory.Move(path, newPath);
        else File.Move(path, newPath, overwrite);
#pragma warning restore RS0030
        SyncFolder(Path.GetDirectoryName(Path.GetFullPath(newPath))!);
    }

    /// <summary>
    /// Syncs a folder through libc, because .NET cannot open folders. Windows needs no such sync after a rename.
    /// </summary>
    private static void SyncFolder(string folder)
    {
        if (OperatingSystem.IsWindows()) return;
        var handle = Open(folder, OperatingSystem.IsLinux() ? CloseOnExec : 0);
        if (handle < 0) return; // a folder that can be written and not read
        var error = Sync(handle) == 0 ? 0 : Marshal.GetLastPInvokeError();
        _ = Close(handle);
        if (error is not (0 or NotSupported))
            throw new IOException($"{folder} could not be synced: {Marshal.GetPInvokeErrorMessage(error)}");
    }

    [DllImport("libc", EntryPoint = "open", BestFitMapping = false, ThrowOnUnmappableChar = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Sync(int handle);

    [DllImport("libc", EntryPoint = "close")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Close(int handle);
}
