namespace OrleansKv.Backups;

/// <summary>
/// A file that is written as FILE.kv-part, and renamed to FILE once it is complete. Only its owner can read it, and
/// only one process at a time writes it. If FILE is a symbolic link, the link's target is replaced.
/// </summary>
internal sealed class PartFile : IDisposable
{
    private const string Suffix = ".kv-part";

    private readonly string _part;
    private readonly string? _path;
    private readonly Stream? _to;
    private bool _isRenamed;
    private bool _isKept;

    /// <exception cref="IOException">The file cannot be created, or another process is writing it.</exception>
    public PartFile(string path)
    {
        _path = Followed(path);
        _part = _path + Suffix;
        try
        {
            Stream = Create(_part);
        }
        catch (Exception e) when (IsReadOnly(e) && CanOverwrite(_path))
        {
            // The target may be mounted into a read-only container, where no file can be created beside it.
            _part = Path.GetTempFileName();
            Stream = Create(_part);
        }
    }

    /// <summary>Buffers the output for a stream, such as a pipe, in a temporary file until it is complete.</summary>
    /// <exception cref="IOException">There is no room for them in the folder for temporary files.</exception>
    public PartFile(Stream to)
    {
        _to = to;
        _part = Path.GetTempFileName();
        Stream = Create(_part);
        Delete(); // the open stream still works, and a killed process leaves no data behind
    }

    public FileStream Stream { get; }

    private bool IsBeside => _path is not null && _part == _path + Suffix;

    /// <summary>Syncs the file and renames it, or copies it where that is not possible.</summary>
    /// <param name="replace">Whether an older file of the name is replaced; otherwise it is an IOException.</param>
    /// <returns>The size of the file.</returns>
    public long Complete(bool replace)
    {
        Stream.Flush(flushToDisk: _to is null);
        var bytes = Stream.Length;
        // Renamed before it is closed: closing releases the lock, and another process could then overwrite the file.
        if (_to is not null) CopyTo(_to);
        else if (!IsBeside || !TryRename(replace)) Overwrite(replace);
        Stream.Dispose();
        return bytes;
    }

    /// <summary>Deletes what was written, unless it is complete.</summary>
    public void Dispose()
    {
        if (_to is null && !_isRenamed && !_isKept) Delete();
        Stream.Dispose();
    }

    private void Delete()
    {
        try
        {
            File.Delete(_part);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The folder or its disk is gone, which has been reported by now.
        }
    }

    /// <summary>Resolves a symbolic link to its target, which may not exist yet.</summary>
    private static string Followed(string path)
    {
        const int MostLinks = 40; // as Linux; a circle is an error when the file is created
        for (var i = 0; i < MostLinks && new FileInfo(path).LinkTarget is { } target; i++)
            path = Path.Combine(Path.GetDirectoryName(Path.GetFullPath(path)) ?? "", target);
        return path;
    }

    private static FileStream Create(string path)
    {
        // Unbuffered, because what is written is large, and nothing is left to fail when a failed file is closed.
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.ReadWrite, BufferSize = 0 };
        if (OperatingSystem.IsWindows())
        {
            options.Share = FileShare.Delete; // it is renamed while it is open
        }
        else
        {
            options.Share = FileShare.None; // any other would let two processes write
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }
        return new(path, options);
    }

    /// <returns>False if the file can only be overwritten, because something is mounted there.</returns>
    private bool TryRename(bool replace)
    {
        const int Busy = 16; // EBUSY
        try
        {
            DurableFile.Rename(_part, _path!, replace);
            _isRenamed = true;
            return true;
        }
        catch (IOException e) when (replace && e.HResult == Busy && !OperatingSystem.IsWindows())
        {
            return false;
        }
    }

    /// <summary>
    /// Copies the finished file over the target in place. A failure midway destroys the old content, so the temporary
    /// file is then kept.
    /// </summary>
    private void Overwrite(bool replace)
    {
        if (!replace) throw new IOException($"'{_path}' exists.");
        try
        {
            using var target = new FileStream(_path!, FileMode.Open, FileAccess.Write, FileShare.None, bufferSize: 0);
            CopyTo(target);
            target.SetLength(target.Position);
            target.Flush(flushToDisk: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _isKept = true;
            throw new IOException(
                $"'{_path}' may be incomplete now ({e.Message.TrimEnd('.')}): the whole copy is in '{_part}'.", e);
        }
    }

    private void CopyTo(Stream target)
    {
        Stream.Position = 0;
        Stream.CopyTo(target);
        target.Flush();
    }

    private static bool IsReadOnly(Exception e)
    {
        const int ReadOnlyFileSystem = 30; // EROFS
        return e is UnauthorizedAccessException || (e is IOException && e.HResult == ReadOnlyFileSystem);
    }

    private static bool CanOverwrite(string path)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
