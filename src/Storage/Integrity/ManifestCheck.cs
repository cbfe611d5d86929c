namespace OrleansKv.Storage;

/// <summary>
/// Notices that the manifest of a running database was truncated. RocksDB would keep appending to it, and the next
/// start could not open the database. For one thread at a time.
/// </summary>
internal sealed class ManifestCheck(RocksDatabase database)
{
    /// <summary>The manifest, and the size that it should have.</summary>
    private (string? Path, long Bytes) _manifest;

    /// <summary>The <see cref="RocksDatabase.Version"/> at which <see cref="_manifest"/> was looked up.</summary>
    private long _version = -1;
    private long _verifiedBytes;

    /// <summary>Writes a new manifest if the current one is damaged.</summary>
    /// <returns>Whether it was damaged.</returns>
    public bool Repair()
    {
        if (IsIntact()) return false;
        database.RewriteManifest();
        return true;
    }

    /// <summary>RocksDB verifies the manifest when it closes, but takes the zeros of a hole for padding.</summary>
    public void RepairBeforeClose()
    {
        try
        {
            Repair();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next start reports the damage.
        }
    }

    /// <summary>Verifies the records added since the previous call, and the last ones before them.</summary>
    private bool IsIntact()
    {
        // The lookup lists all files, so it is repeated only after a flush or compaction.
        var version = database.Version;
        if (version != _version && database.FindManifest() is { } current)
        {
            if (current.Path != _manifest.Path) _verifiedBytes = 0;
            _manifest = current;
            _version = version;
        }
        if (_manifest.Path is null) return true;
        if (!LogCheck.IsIntact(_manifest.Path, _verifiedBytes, _manifest.Bytes)) return false;
        _verifiedBytes = _manifest.Bytes;
        return true;
    }
}
