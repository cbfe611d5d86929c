namespace OrleansKv.Backups;

/// <summary>What a stream of records consists of: docs/backup.md has the bytes.</summary>
public abstract record BackupItem
{
    private BackupItem()
    {
    }

    /// <summary>A key with its value, as one linearizable read found it.</summary>
    /// <param name="ExpiresAt">Unix milliseconds; 0: never.</param>
    public sealed record Entry(Key Key, Value Value, long Revision, long ExpiresAt) : BackupItem
    {
        /// <summary>It describes the silos that ran at the time, so no restore brings it back.</summary>
        public bool IsTransient => Applications.IsTransient(Key);
    }

    /// <summary>The end of a page after which more keys follow.</summary>
    /// <param name="Cursor">Where to continue.</param>
    public sealed record More(string Cursor) : BackupItem;

    /// <summary>The end. A stream without it is not complete.</summary>
    public sealed record End(BackupTotals Totals, long UnixMilliseconds) : BackupItem;

    /// <summary>A node's answer when it is asked for the revision floor of a backup. It is never in a file.</summary>
    public sealed record Floor(long Revision) : BackupItem;
}

/// <param name="HighestRevision">
/// No lower than the revision of any key; 0 if there are none. Restored revisions are above it.
/// </param>
public readonly record struct BackupTotals(long Keys, long HighestRevision)
{
    public BackupTotals With(BackupItem.Entry entry) =>
        new(Keys + 1, Math.Max(HighestRevision, entry.Revision));
}
