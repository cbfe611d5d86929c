namespace OrleansKv;

/// <summary>
/// The limits and hints that the engine adds to a <see cref="Change"/>, and that are forwarded with it. Most changes
/// share one of the static instances.
/// </summary>
internal sealed record ChangeOptions
{
    public static readonly ChangeOptions None = new();
    public static readonly ChangeOptions Bulk = new() { IsBulk = true };

    /// <summary>The most bytes that the value may have after an append; null: the engine has set no limit.</summary>
    public long? MaxLength { get; init; }

    /// <summary>
    /// Whether the change is one of many, as in an import, so that its key is unlikely to change again soon. The owner
    /// then activates no grain for the key, and caches no new proposer.
    /// </summary>
    public bool IsBulk { get; init; }

    /// <summary>Whether the change restores a key from a backup (rule R138).</summary>
    public bool IsRestore { get; init; }

    /// <summary>The encoded history that a backup has for the key (rule R138); empty: none.</summary>
    public ReadOnlyMemory<byte> SavedHistory { get; init; }

    /// <summary>Whether the change restores a history.</summary>
    public bool ConcernsHistory => IsRestore || !SavedHistory.IsEmpty;
}
