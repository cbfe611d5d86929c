namespace OrleansKv.Storage;

/// <summary>The folder that holds the files of the write-ahead log. Tests simulate it, with power failures.</summary>
/// <exception cref="StoreException">Thrown by every member: the disk has failed, or is full.</exception>
internal interface ILogFolder
{
    /// <summary>Creates or replaces a file in one atomic, durable step, and opens it.</summary>
    ILogFile Create(string name, byte[] content);

    /// <returns>Null if there is no such file.</returns>
    ILogFile? OpenToRead(string name);

    /// <summary>Throws if the folder is no longer at its path, where files would be created in another store.</summary>
    void ThrowIfMoved();

    /// <summary>The error for a file that was deleted or truncated again as soon as it had been replaced.</summary>
    StoreException Lost(string name);
}

/// <summary>An open file of the write-ahead log. Changes are durable only after <see cref="Sync"/>.</summary>
internal interface ILogFile : IDisposable
{
    long Length { get; set; }

    /// <summary>Whether the file was deleted, renamed or replaced.</summary>
    bool IsGoneFromPath { get; }

    /// <returns>False if the file ends before the buffer is full.</returns>
    bool TryRead(Span<byte> buffer, long offset);

    void Write(ReadOnlySpan<byte> bytes, long offset);

    void Sync();
}

/// <summary>The database behind a write-ahead log. It keeps commits in memory until it flushes them.</summary>
internal interface ILoggedDatabase
{
    /// <summary>The number of the last commit that would survive a crash without the log.</summary>
    long FlushedCommit { get; }

    /// <summary>Flushes all commits, and returns when they are durable.</summary>
    void Flush();

    /// <summary>Starts to flush all commits in the background.</summary>
    /// <returns>False if that is not possible yet, because another flush is in progress.</returns>
    bool TryStartFlush();
}
