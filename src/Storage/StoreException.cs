namespace OrleansKv.Storage;

/// <summary>The store cannot be opened, read or written. The message says what to do.</summary>
internal sealed class StoreException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>
    /// Whether stored data is lost or altered, so that the disk must never vote again. If false, the store is intact as
    /// far as is known, but cannot be used now.
    /// </summary>
    public bool IsDamage { get; init; }

    /// <summary>Whether a restart alone will not help, because an operator must fix something first.</summary>
    public bool IsLasting { get; init; }

    /// <summary>Whether the damage is a missing file, which the inner exception names.</summary>
    internal bool IsFileMissing { get; init; }

    /// <summary>Whether the file system does not support the operation, such as direct I/O.</summary>
    internal bool IsUnsupported { get; init; }

    /// <summary>The message without the advice to replace the disk, for a recovery from the last disk.</summary>
    internal string Finding { get => field ?? Message; init; }
}
