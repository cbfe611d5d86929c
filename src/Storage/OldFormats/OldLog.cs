namespace OrleansKv.Storage;

/// <summary>For tests: how a disk below feature level 6 uses RocksDB's own log, to imitate an older release.</summary>
internal enum OldLog
{
    /// <summary>Each commit is flushed, so the log is not needed afterward.</summary>
    None,

    /// <summary>Commits stay in the log, as in releases 0.9 and 1.0.</summary>
    Plain,

    /// <summary>A new log is also written over an obsolete one, as in releases up to 0.8.</summary>
    Recycled,
}
