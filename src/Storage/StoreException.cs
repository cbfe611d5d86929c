namespace OrleansKv.Storage;

/// <summary>The store cannot be opened, read or written. The message says what to do.</summary>
public sealed class StoreException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>
    /// Whether stored data is lost or altered, so that the disk must never vote again. If false, the store is intact as
    /// far as is known, but cannot be used now.
    /// </summary>
    public bool IsDamage { get; init; }

    /// <summary>Whether a restart alone will not help, because an operator must fix something first.</summary>
    public bool IsLasting { get; init; }
}
