namespace OrleansKv.Storage;

/// <summary>
/// A file that occupies part of the store's reserve of disk space, so that other programs cannot use it. The file is
/// deleted when the disk is full, so that the store can still be opened and write deletes.
/// </summary>
/// <remarks>On a file system that cannot preallocate space, the file stays empty and has no effect.</remarks>
internal sealed class Ballast(string folder, long bytes)
{
    public const string FileName = "store.ballast";

    private readonly string _path = Path.Combine(folder, FileName);
    private bool _isHeld = File.Exists(Path.Combine(folder, FileName));
    private bool _isWhole; // a file of an earlier start may have been allocated for a smaller reserve

    /// <summary>Deletes the ballast file if the disk is nearly full, and restores it once there is room.</summary>
    /// <param name="surplus">Free bytes that neither the reserve nor a compaction needs.</param>
    /// <returns>Whether the free space has changed.</returns>
    public bool Adjust(long freeBytes, long surplus)
    {
        if (surplus >= 2 * bytes && !(_isHeld && _isWhole)) Allocate();
        else if (_isHeld && freeBytes < bytes) Release();
        else return false;
        return true;
    }

    private void Release()
    {
        try
        {
            File.Delete(_path);
            _isHeld = false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // It is tried again at the next measurement; the store itself reports a disk that fails.
        }
    }

    private void Allocate()
    {
        try
        {
            new FileStream(_path, new FileStreamOptions
            {
                Mode = FileMode.Create,
                Access = FileAccess.Write,
                PreallocationSize = bytes,
            }).Dispose();
            _isHeld = _isWhole = true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Release();
        }
    }
}
