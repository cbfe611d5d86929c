using System.Runtime.InteropServices;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Keeps backups off the local disk while the share of their folder is not mounted. Its path may then still exist, so
/// the node notes in its data folder where the backup folder was mounted.
/// </summary>
/// <param name="table">The file that lists what should be mounted.</param>
internal sealed class BackupMount(string folder, string dataFolder, string table = "/etc/fstab")
{
    private readonly string _note = Path.Combine(dataFolder, "backup-mount");

    /// <summary>Creates the folder, but only the last part of its path, and only before its first use.</summary>
    /// <exception cref="IOException">The folder is missing, or not on its disk.</exception>
    public void Check()
    {
        var noted = File.Exists(_note) && File.ReadAllLines(_note) is [var path, var at] && path == folder ? at : null;
        var parent = Path.GetDirectoryName(folder) ?? folder;
        var exists = Directory.Exists(folder);
        if (!exists && (noted is not null || !Directory.Exists(parent)))
            throw new IOException($"the folder {folder} does not exist: mount its disk or share, or create it");
        var real = exists ? RealPath(folder) : Path.Combine(RealPath(parent), Path.GetFileName(folder));
        var mount = Deepest(Directory.GetLogicalDrives(), real) ?? "";
        if (Deepest([mount, .. Listed()], real) is { } listed && listed != mount)
            throw new IOException($"{listed}, which {table} lists, is not mounted");
        if (noted is not null && Deepest([mount, noted], real) is { } former && former != mount)
            throw new IOException(
                $"{noted} is no longer mounted. If {folder} is meant to be on the disk of {mount}, delete {_note}");
        Directory.CreateDirectory(folder);
        if (noted != mount) DurableFile.WritePrivate(_note, $"{folder}\n{mount}\n");
    }

    private static bool IsWithin(string path, string outer) =>
        path == outer || path.StartsWith(outer.TrimEnd('/') + '/', StringComparison.Ordinal);

    private static string? Deepest(IEnumerable<string> mounts, string path) =>
        mounts.Where(mount => IsWithin(path, mount)).MaxBy(mount => mount.Length);

    private static string RealPath(string path)
    {
        const int LongestPath = 4096;
        var real = new byte[LongestPath];
        return OperatingSystem.IsWindows() || Resolve(path, real) == 0
            ? path
            : System.Text.Encoding.UTF8.GetString(real, 0, Array.IndexOf(real, (byte)0));
    }

    /// <summary>The mount points in the second column, except the root.</summary>
    private IEnumerable<string> Listed() =>
        from line in File.Exists(table) ? File.ReadAllLines(table) : []
        let fields = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)
        where fields is [[not '#', ..], ['/', _, ..], ..]
        select fields[1].Replace("\\040", " ", StringComparison.Ordinal).TrimEnd('/');

    [DllImport("libc", EntryPoint = "realpath", BestFitMapping = false, ThrowOnUnmappableChar = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint Resolve([MarshalAs(UnmanagedType.LPUTF8Str)] string path, [Out] byte[] real);
}
