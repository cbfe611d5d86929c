namespace OrleansKv.Storage;

/// <summary>The store cannot be opened, read or written. The message says what to do.</summary>
public sealed class StoreException(string message, Exception? inner = null) : IOException(message, inner)
{
    /// <summary>
    /// Something that was stored is gone or altered: the disk must never vote again. Otherwise the store is intact as
    /// far as is known, but cannot be used now.
    /// </summary>
    public bool IsDamage { get; init; }

    /// <summary>Whether a restart alone will not help, because an operator must fix something first.</summary>
    public bool IsLasting { get; init; }
}
