using System.Runtime.InteropServices;
using OrleansKv.Hosting.Options;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Keeps backups off the local disk while the network share for their folder is not mounted. The folder's path may then
/// still exist, so the node notes in its data folder where the backup folder was mounted.
/// </summary>
/// <param name="table">The file that lists what should be mounted.</param>
/// <param name="mounted">The file that lists what is mounted.</param>
internal sealed class BackupMount(
    string folder, string dataFolder, string table = "/etc/fstab", string mounted = "/proc/self/mountinfo")
{
    private readonly string _note = Path.Combine(dataFolder, "backup-mount");
    private bool _hasWrittenNote;

    /// <summary>
    /// Checks that the backup folder is on the expected mount. Before its first use, creates the folder, but not its
    /// parents.
    /// </summary>
    /// <exception cref="IOException">The folder is missing, not on its disk, or in the data folder.</exception>
    public void Check()
    {
        var noted = LinesOf(_note) is [var path, var at] && path == folder ? at : null;
        var parent = Path.GetDirectoryName(folder) ?? folder;
        var exists = Directory.Exists(folder);
        if (!exists && (noted is not null || !Directory.Exists(parent) || new FileInfo(folder).LinkTarget is not null))
            throw new IOException($"the folder {folder} does not exist: mount its disk or share, or create it");
        var real = exists ? RealPath(folder) : Path.Combine(RealPath(parent), Path.GetFileName(folder));
        var mounts = new MountTable(LinesOf(mounted));
        if (IsInDataFolder(real, mounts)) throw new IOException(BackupOptions.InDataFolder(folder));
        var mount = mounts.PlaceOf(real).MountPoint;
        if (MountTable.Deepest([mount, .. Listed()], real) is { } listed && listed != mount)
            throw new IOException($"{listed}, which {table} lists, is not mounted");
        if (noted is not null && MountTable.Deepest([mount, noted], real) is { } former && former != mount
            && !(mounts.Has(noted) && HasBackupSinceNote()))
            throw new IOException(
                $"{noted} is no longer mounted. If {folder} is meant to be on the disk of {mount}, delete {_note}");
        Directory.CreateDirectory(folder);
        if (noted != mount || !_hasWrittenNote) DurableFile.WritePrivate(_note, $"{folder}\n{mount}\n");
        _hasWrittenNote = true;
    }

    private static string[] LinesOf(string file) => File.Exists(file) ? File.ReadAllLines(file) : [];

    /// <summary>
    /// Whether the backup folder is inside the data folder, after resolving links and mounts. The check at startup does
    /// not resolve them, because a hung network share would block it.
    /// </summary>
    private bool IsInDataFolder(string real, MountTable mounts)
    {
        var data = RealPath(dataFolder);
        var (backups, store) = (mounts.PlaceOf(real), mounts.PlaceOf(data));
        return MountTable.IsWithin(real, data)
            || (backups.Device == store.Device && MountTable.IsWithin(backups.Path, store.Path));
    }

    /// <summary>
    /// Whether the folder has a backup that is newer than the record of its mount point, which shows that it is still
    /// the same folder. An older release may have recorded a mere bind mount of the folder onto itself. Each process
    /// rewrites the record, so local files that a mounted share had hidden are older.
    /// </summary>
    private bool HasBackupSinceNote() => Directory.EnumerateFiles(folder, "orleanskv-*.backup")
        .Any(backup => File.GetLastWriteTimeUtc(backup) > File.GetLastWriteTimeUtc(_note));

    private static string RealPath(string path)
    {
        const int LongestPath = 4096;
        var real = new byte[LongestPath];
        return OperatingSystem.IsWindows() || Resolve(path, real) == 0
            ? path
            : System.Text.Encoding.UTF8.GetString(real, 0, Array.IndexOf(real, (byte)0));
    }

    /// <summary>The mount points that fstab lists, except the root and folders bound onto themselves.</summary>
    private IEnumerable<string> Listed() =>
        from line in LinesOf(table)
        let fields = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)
        where fields is [[not '#', ..], ['/', _, ..], ..] && fields[0].TrimEnd('/') != fields[1].TrimEnd('/')
        let point = Path.GetFullPath(MountTable.Unescape(fields[1])).TrimEnd('/')
        select MountTable.IsWithin(folder, point) ? RealPath(point) : point; // any other share may hang

    [DllImport("libc", EntryPoint = "realpath", BestFitMapping = false, ThrowOnUnmappableChar = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Resolve([MarshalAs(UnmanagedType.LPUTF8Str)] string path, [Out] byte[] real);
}
