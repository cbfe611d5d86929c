namespace OrleansKv.Backups;

/// <summary>
/// The result of reading one page of a backup or a snapshot listing: the page, or the reason for the failure.
/// </summary>
internal abstract record SnapshotPage
{
    private SnapshotPage()
    {
    }

    /// <summary>A page that was read successfully.</summary>
    /// <param name="Records">
    /// The entries in byte order: the ordinary keys, then those of applications. Some may be past their expiry.
    /// </param>
    public sealed record Read(BackupRecords Records, BackupItem.SnapshotEnd End) : SnapshotPage
    {
        /// <summary>The number of keys that a page of a listing covers. A count has no records.</summary>
        public long Count { get; init; }
    }

    /// <summary>
    /// The replicas could not take consistent snapshots, or one was lost. The reader must start over.
    /// </summary>
    public sealed record Failed(string Reason) : SnapshotPage;

    /// <summary>The node reaches no majority; another one may.</summary>
    public sealed record Unavailable(string Reason) : SnapshotPage;
}
