using System.Runtime.InteropServices;
using System.Text;

namespace OrleansKv;

/// <summary>
/// Writes and renames files so that they survive a power failure. A rename is durable only once the folder is synced,
/// and could otherwise reach the disk before the file's content.
/// </summary>
internal static class DurableFile
{
    /// <summary>The suffix of a file that is still being written. A leftover file with that name is deleted.</summary>
    public const string Unfinished = ".new";

    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const int NotSupported = 22; // EINVAL: some network file systems cannot sync a folder
    private const int CloseOnExec = 0x80000; // of Linux

    /// <summary>
    /// Writes or replaces a file in one step. Only its owner can read it, and a link of that name is replaced instead
    /// of followed. If root writes it, as under sudo, the owner is that of the replaced file, or else of the folder.
    /// </summary>
    public static void WritePrivate(string path, string text) => WritePrivate(path, Encoding.UTF8.GetBytes(text));

    /// <inheritdoc cref="WritePrivate(string, string)"/>
    public static void WritePrivate(string path, byte[] content) => Write(path, content, isSecret: true);

    /// <summary>
    /// Like <see cref="WritePrivate(string, string)"/>, for text that is no secret, such as a certificate. If root
    /// replaces the file, whoever could read it still can.
    /// </summary>
    public static void WriteKeepingReaders(string path, string text) =>
        Write(path, Encoding.UTF8.GetBytes(text), isSecret: false);

    private static void Write(string path, byte[] content, bool isSecret)
    {
        var whole = path + Unfinished;
        File.Delete(whole);
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows()) options.UnixCreateMode = Private;
        using (var file = new FileStream(whole, options))
        {
            KeepOwner(file, Path.GetFullPath(path), isSecret);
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

    /// <summary>Keeps a file that root writes readable for the user or the service that it is meant for.</summary>
    private static void KeepOwner(FileStream file, string path, bool isSecret)
    {
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess) return;
        var folder = Path.GetDirectoryName(path)!;

        // In a folder such as /tmp, anyone could have placed a file there in order to be given the secret.
        if (File.GetUnixFileMode(folder).HasFlag(UnixFileMode.OtherWrite)) return;
        var isReplaced = new FileInfo(path) is { Exists: true, LinkTarget: null };
        if (FileOwner.Of(isReplaced ? path : folder + "/") is not { } owner || !owner.TryApplyTo(file.SafeFileHandle))
            return;

        // A service often reads root's file through its group.
        if (!isReplaced || (isSecret && owner is not { User: 0, Group: not 0 })) return;
        var readers = isSecret ? UnixFileMode.GroupRead : UnixFileMode.GroupRead | UnixFileMode.OtherRead;
        File.SetUnixFileMode(file.SafeFileHandle, Private | (File.GetUnixFileMode(path) & readers));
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
