namespace OrleansKv.Backups;

/// <summary>
/// An entry's record whose fields are still bytes, for passes over many entries. <see cref="BackupItem.Entry"/> is the
/// decoded form.
/// </summary>
internal readonly ref struct BackupEntryView
{
    /// <summary>The key in UTF-8.</summary>
    public ReadOnlySpan<byte> Key { get; init; }

    /// <summary>The media type in UTF-8.</summary>
    public ReadOnlySpan<byte> ContentType { get; init; }

    public ReadOnlySpan<byte> Value { get; init; }

    public long Revision { get; init; }

    /// <summary>The expiry in Unix milliseconds; 0: never.</summary>
    public long ExpiresAt { get; init; }

    /// <summary>The encoded history; empty if the record has none.</summary>
    public ReadOnlySpan<byte> History { get; init; }
}
