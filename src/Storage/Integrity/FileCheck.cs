using Microsoft.Win32.SafeHandles;

namespace OrleansKv.Storage;

/// <summary>
/// Checks that the files of a running store are still in its folder. An open file can be read, written and synced after
/// it was deleted, so nothing else would notice before the next start. For one thread at a time.
/// </summary>
internal sealed class FileCheck(StoreFolder folder, RocksDatabase database) : IDisposable
{
    /// <summary>How often a file must be missed in a row: RocksDB may replace it during a look.</summary>
    private const int Looks = 3;

    /// <summary>A file that RocksDB never replaces, which distinguishes the database from a copy.</summary>
    private readonly SafeFileHandle _anchor =
        File.OpenHandle(PathOf(folder, "IDENTITY"), share: FileShare.ReadWrite | FileShare.Delete);

    private readonly string _anchorPath = PathOf(folder, "IDENTITY");

    /// <summary>The log at the last check, and the number of commits that had begun by then.</summary>
    private (string? Path, long Bytes, long BegunCommits) _log;

    /// <summary>The name of the manifest at the last check.</summary>
    private string _manifest = "";

    /// <summary>Checks that the database is still at its path. Cheap enough for each commit, on any thread.</summary>
    public void ThrowIfMoved()
    {
        if (FileIdentity.HasLeft(_anchor, _anchorPath)) throw StoreErrors.Moved(folder.Path);
    }

    /// <exception cref="StoreException">The folder, or a file that cannot be written again, is gone.</exception>
    public void ThrowIfIncomplete()
    {
        ThrowIfMoved();
        if (!AtAnyLook(HasManifest)) throw StoreErrors.FilesMissing(folder.Path, "store/CURRENT or store/MANIFEST-*");
        if (!AtAnyLook(HasData)) throw StoreErrors.FilesMissing(folder.Path, "A file store/*.sst or store/*.blob");
    }

    /// <summary>Whether the write-ahead log was deleted, emptied or replaced, as by a rotation of log files.</summary>
    /// <param name="endedCommits">The number of commits that were synced before this call.</param>
    /// <param name="begunCommits">Reads the number of commits that have begun to write.</param>
    public bool HasLostLog(long endedCommits, Func<long> begunCommits) => !AtAnyLook(() =>
    {
        if (database.FindCurrentLog() is not { } path) return false;
        using var file = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        var bytes = RandomAccess.GetLength(file);

        // A log grows with each commit. Otherwise the commits go to another file.
        if (path == _log.Path && bytes < _log.Bytes + (endedCommits > _log.BegunCommits ? 1 : 0)) return false;

        // Every log begins with a record. One that was emptied has none, or a hole if it was written again.
        Span<byte> start = stackalloc byte[8];
        if (!start[..RandomAccess.Read(file, start, 0)].ContainsAnyExcept((byte)0)) return false;
        _log = (path, bytes, begunCommits());
        return true;
    });

    public void Dispose() => _anchor.Dispose();

    private static string PathOf(StoreFolder folder, string name) =>
        Path.Combine(StoreFolder.DatabaseIn(folder.Path), name);

    private static bool AtAnyLook(Func<bool> isPresent)
    {
        for (var look = 0; look < Looks; look++)
            try
            {
                if (isPresent()) return true;
            }
            catch (FileNotFoundException)
            {
                // It is missing at this look.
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
        return new FileInfo(PathOf(folder, name)).Length > 0;

        bool IsBefore(string other) => string.CompareOrdinal(other, _manifest) < 0;
    }

    /// <summary>Whether the folder has all bytes that RocksDB lists. A list that has changed proves nothing.</summary>
    private bool HasData()
    {
        var listed = database.DataBytes;
        return folder.DataBytes >= listed || database.DataBytes != listed;
    }
}
