namespace OrleansKv.Storage;

/// <summary>
/// The data folder of one replica, with an exclusive lock. The operating system releases the lock when the process
/// ends, in whatever way. The lock file is never deleted: otherwise two processes could lock two different files.
/// </summary>
/// <remarks>
/// The entry of a new folder in its parent is not synced. If a power failure loses the folder, the next start
/// creates a store with another disk id, which has no vote: availability suffers, not safety.
/// </remarks>
internal sealed class StoreFolder : IDisposable
{
    // The error codes for a file that another process has locked, on Linux, macOS and Windows.
    private static readonly int[] SharingViolations = [11, 35, unchecked((int)0x80070020)];

    private readonly FileStream _lock;

    private StoreFolder(string path, FileStream held)
    {
        Path = path;
        _lock = held;
    }

    public string Path { get; }

    /// <summary>The size of the files of the database; 0 if its folder was deleted.</summary>
    public long DiskBytes => SizeOf(_ => true);

    /// <summary>The size of the database's logs, manifest and options: all but its tables and blob files.</summary>
    public long OverheadBytes => SizeOf(file => file.Extension is not (".sst" or ".blob"));

    /// <summary>The size of the database's tables and blob files, including unfinished and obsolete ones.</summary>
    public long DataBytes => SizeOf(file => file.Extension is ".sst" or ".blob");

    /// <summary>Measures the disk's free space and size. The store's size is returned as 0.</summary>
    /// <exception cref="StoreException">The folder was moved away.</exception>
    public DiskUse MeasureUse()
    {
        try
        {
            var disk = DiskSpace.Of(Path);
            return new(StoreBytes: 0, disk.FreeBytes, disk.TotalBytes);
        }
        catch (DriveNotFoundException e)
        {
            throw StoreErrors.Moved(Path, e);
        }
    }

    /// <exception cref="StoreException">The folder cannot be written, or another process has locked it.</exception>
    public static StoreFolder Lock(string path)
    {
        path = System.IO.Path.GetFullPath(path);
        try
        {
            MakePrivate(path);
            return new(path, new(LockIn(path), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None));
        }
        catch (IOException e) when (SharingViolations.Contains(e.HResult))
        {
            throw StoreErrors.Locked(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw StoreErrors.NotWritable(path, e);
        }
    }

    /// <summary>
    /// Locks a data folder without modifying it, since it may be on a read-only disk. If the folder has no lock file,
    /// no process is using it.
    /// </summary>
    /// <returns>Null when the folder has no lock file.</returns>
    /// <exception cref="StoreException">Another process has locked it.</exception>
    public static StoreFolder? LockForReading(string path)
    {
        if (!WasLocked(path)) return null;
        try
        {
            return new(path, new(LockIn(path), FileMode.Open, FileAccess.Read, FileShare.None));
        }
        catch (IOException e) when (SharingViolations.Contains(e.HResult))
        {
            throw StoreErrors.Locked(path);
        }
    }

    /// <summary>Whether a process has ever locked the folder.</summary>
    public static bool WasLocked(string path) => File.Exists(LockIn(System.IO.Path.GetFullPath(path)));

    /// <summary>
    /// Whether the running node's folder is still at its path. A folder that replaced it would not be locked.
    /// </summary>
    public static bool IsInPlace(string path)
    {
        try
        {
            using var free = LockForReading(path);
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return Directory.Exists(DatabaseIn(path));
        }
    }

    public static string DatabaseIn(string folder) => System.IO.Path.Combine(folder, "store");

    /// <summary>The temporary path at which a new database is built, before it is renamed into place.</summary>
    public static string NewDatabaseIn(string folder) => DatabaseIn(folder) + ".new";

    /// <summary>The path of the folder that holds hard links to the store's files during a scrub.</summary>
    public static string ScrubIn(string folder) => DatabaseIn(folder) + ".scrub";

    /// <summary>
    /// Deletes a scrub's hard links, and any leftovers of a process that was killed while RocksDB created them.
    /// </summary>
    public static void DeleteScrub(string folder)
    {
        foreach (var links in new[] { ScrubIn(folder), ScrubIn(folder) + ".tmp" })
            if (Directory.Exists(links))
                Directory.Delete(links, recursive: true);
    }

    /// <summary>Creates the folder. On Unix only the node's user may read it, since values are not encrypted.</summary>
    private static void MakePrivate(string path)
    {
        const UnixFileMode owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        if (OperatingSystem.IsWindows()) Directory.CreateDirectory(path);
        else Directory.CreateDirectory(path, owner);
    }

    private static string LockIn(string path) => System.IO.Path.Combine(path, "store.lock");

    private long SizeOf(Func<FileInfo, bool> isCounted)
    {
        try
        {
            return new DirectoryInfo(DatabaseIn(Path)).EnumerateFiles().Where(isCounted).Sum(LengthOf);
        }
        catch (DirectoryNotFoundException)
        {
            return 0;
        }
    }

    /// <returns>0 when the file was deleted meanwhile.</returns>
    private static long LengthOf(FileInfo file)
    {
        try
        {
            return file.Length;
        }
        catch (FileNotFoundException)
        {
            return 0;
        }
    }

    public void Dispose() => _lock.Dispose();
}
