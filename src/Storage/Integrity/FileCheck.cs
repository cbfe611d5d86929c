using System.Text;
using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage;

/// <summary>
/// Checks that the files of a running store are still in its folder. An open file can be read, written and synced after
/// it was deleted, so nothing else would notice before the next start. For one thread at a time.
/// </summary>
internal sealed class FileCheck(StoreFolder folder, RocksDatabase database) : IDisposable
{
    /// <summary>Attempts before a file counts as missing, since RocksDB may be replacing it just then.</summary>
    private const int Attempts = 3;

    /// <summary>A file that RocksDB never replaces, which distinguishes the database from a copy.</summary>
    private readonly SafeFileHandle _anchor =
        File.OpenHandle(PathOf(folder, "IDENTITY"), share: FileShare.ReadWrite | FileShare.Delete);

    private readonly string _anchorPath = PathOf(folder, "IDENTITY");

    /// <summary>
    /// The inode of RocksDB's lock file, which no other file can get while RocksDB keeps it open. A handle of our own
    /// would release that lock when it is closed.
    /// </summary>
    private readonly (ulong Device, ulong Inode)? _lockFile = LockFileOf(folder);

    /// <summary>The name of the manifest at the last check.</summary>
    private string _manifest = "";

    /// <summary>Whether the database is no longer at its path. Safe on any thread.</summary>
    public bool IsMoved => FileIdentity.IsGoneFromPath(_anchor, _anchorPath);

    /// <summary>
    /// Whether another database may have taken the place of this one, or may be arriving file by file. A missing anchor
    /// counts as that, unless the lock file is known to be still in place. Safe on any thread.
    /// </summary>
    public bool IsReplaced =>
        IsMoved && Directory.Exists(StoreFolder.DatabaseIn(folder.Path))
        && (File.Exists(_anchorPath) || _lockFile is null || LockFileOf(folder) != _lockFile);

    /// <summary>Checks that the database is still at its path. Safe on any thread.</summary>
    public void ThrowIfMoved()
    {
        if (IsMoved) throw StoreErrors.Moved(folder.Path);
    }

    /// <exception cref="StoreException">The folder, or a file that cannot be written again, is gone.</exception>
    public void ThrowIfIncomplete()
    {
        ThrowIfMoved();
        if (!InAnyAttempt(HasManifest))
            throw StoreErrors.FilesMissing(folder.Path, "store/CURRENT or store/MANIFEST-*");
        if (!InAnyAttempt(HasData)) throw StoreErrors.FilesMissing(folder.Path, "A file store/*.sst or store/*.blob");
    }

    public void Dispose() => _anchor.Dispose();

    private static string PathOf(StoreFolder folder, string name) =>
        Path.Combine(StoreFolder.DatabaseIn(folder.Path), name);

    /// <returns>Null if the file is missing, or on a system other than Linux.</returns>
    private static (ulong Device, ulong Inode)? LockFileOf(StoreFolder folder) =>
        FileIdentity.Of(Encoding.UTF8.GetBytes(PathOf(folder, "LOCK") + '\0'));

    private static bool InAnyAttempt(Func<bool> isPresent)
    {
        for (var attempt = 0; attempt < Attempts; attempt++)
            try
            {
                if (isPresent()) return true;
            }
            catch (FileNotFoundException)
            {
                // The file is missing in this attempt.
            }
        return false;
    }

    private bool HasManifest()
    {
        // RocksDB must be able to replace this file while it is read, also on Windows.
        using var current = new StreamReader(new FileStream(
            PathOf(folder, "CURRENT"), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete));
        var name = current.ReadLine() ?? "";

        // The numbers only grow. A lower one means that an older copy of the folder was written over this one.
        if (name.Length < _manifest.Length || (name.Length == _manifest.Length && IsBefore(name))) return false;
        _manifest = name;

        // File.Exists would report an outage of the disk as a missing file.
        return !File.GetAttributes(PathOf(folder, name)).HasFlag(FileAttributes.Directory);

        bool IsBefore(string other) => string.CompareOrdinal(other, _manifest) < 0;
    }

    /// <summary>Whether the folder has all the data that RocksDB lists. True if that list has just changed.</summary>
    private bool HasData()
    {
        var listed = database.DataBytes;
        return folder.DataBytes >= listed || database.DataBytes != listed;
    }
}
