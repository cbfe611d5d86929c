namespace OrleansKv.Backups;

/// <summary>A decoded record of a backup file or page. FORMAT.md describes the encoding.</summary>
internal abstract record BackupItem
{
    private BackupItem()
    {
    }

    /// <summary>A backed-up key with its value, revision and expiry.</summary>
    /// <param name="ExpiresAt">Unix milliseconds; 0: never.</param>
    public sealed record Entry(Key Key, Value Value, long Revision, long ExpiresAt) : BackupItem
    {
        public static Entry Of(ListedKey listed) => new(
            listed.Key, listed.Entry.Value, listed.Entry.Revision,
            listed.Entry.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0);

        /// <summary>The encoded history of the key, which only a node reads; empty: it has none.</summary>
        public ReadOnlyMemory<byte> History { get; init; }

        /// <summary>Whether the key is deleted, and is saved only for its history. If so, the value is empty.</summary>
        public bool IsDeleted { get; init; }

        /// <param name="value">Null: the key is deleted.</param>
        public static Entry Of(Key key, Value? value, long revision, long expiresAt, ReadOnlyMemory<byte> history) =>
            new(key, value ?? new(default, ""), revision, expiresAt) { History = history, IsDeleted = value is null };

        public static Entry Of(ListedHistory listed)
        {
            var current = listed.History.Revisions[0];
            var expiresAt = current.ExpiresAt?.ToUnixTimeMilliseconds() ?? 0;
            return Of(listed.Key, current.Value, current.Revision, expiresAt, listed.History.Encoded);
        }

        /// <summary>
        /// Whether the key describes the silos that were running at backup time. A restore skips such keys.
        /// </summary>
        public bool IsTransient => Applications.IsTransient(Key);

        /// <summary>Whether the entry is a process's claim on a lock, as its holder or as a waiter.</summary>
        public bool IsLockClaim => LockClaims.IsClaim(Applications.Plain(Key).Text, Value, expires: ExpiresAt != 0);

        /// <summary>
        /// Returns the entry that a restore stores for this one. A lock's holder is replaced by a reservation with the
        /// same expiry, because that holder may still be running (rule R178).
        /// </summary>
        /// <returns>Null for a waiter, which is left out.</returns>
        public Entry? AsRestored()
        {
            if (!IsLockClaim) return this;
            return LockClaims.IsHolderKey(Applications.Plain(Key).Text)
                ? this with { Value = LockRecord.Reservation.ToValue(), History = default }
                : null;
        }
    }

    /// <summary>The history policies and the data ids. If a file has either, this is its first record.</summary>
    public sealed record Policies(PolicyTable Table) : BackupItem;

    /// <summary>The record that ends a page when more keys follow, with the cursor of the next page.</summary>
    /// <param name="Cursor">Where to continue.</param>
    public sealed record More(string Cursor) : BackupItem;

    /// <summary>The final record of a backup, with its totals. A stream without this record is incomplete.</summary>
    public sealed record End(BackupTotals Totals, long UnixMilliseconds) : BackupItem;

    /// <summary>The record that ends each page of a point-in-time backup. Never stored in a file.</summary>
    /// <param name="Cursor">Where to continue; null: this is the last page.</param>
    /// <param name="HighestRevision">
    /// The highest revision of all rows of the page, including deleted ones, and of the replicas' revision floors,
    /// which cover erased rows and earlier restores. A restore continues above it (rule R85).
    /// </param>
    /// <param name="Disputed">Keys of the page on which the snapshots disagreed.</param>
    public sealed record SnapshotEnd(string? Cursor, long HighestRevision, long Disputed) : BackupItem;

    /// <summary>
    /// A node's answer to a request for an upper bound on all revisions issued so far. Never stored in a file.
    /// </summary>
    public sealed record Floor(long Revision) : BackupItem;
}

/// <summary>The number of keys in a backup, and an upper bound on their revisions.</summary>
/// <param name="HighestRevision">
/// No lower than the revision of any key; 0 if there are none. Restored revisions are above it.
/// </param>
internal readonly record struct BackupTotals(long Keys, long HighestRevision)
{
    public BackupTotals With(BackupItem.Entry entry) =>
        this + new BackupTotals(entry.IsDeleted ? 0 : 1, entry.Revision);

    public static BackupTotals operator +(BackupTotals a, BackupTotals b) =>
        new(a.Keys + b.Keys, Math.Max(a.HighestRevision, b.HighestRevision));
}
