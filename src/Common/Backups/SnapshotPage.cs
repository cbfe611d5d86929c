namespace OrleansKv.Backups;

/// <summary>A page of a backup of one instant, or why there is none.</summary>
public abstract record SnapshotPage
{
    private SnapshotPage()
    {
    }

    /// <param name="Records">In byte order: the ordinary keys, then those of applications. Some may be overdue.</param>
    public sealed record Read(BackupRecords Records, BackupItem.SnapshotEnd End) : SnapshotPage;

    /// <summary>No cut could be made, or one of its snapshots is lost: the backup must begin again.</summary>
    public sealed record Failed(string Reason) : SnapshotPage;

    /// <summary>The node reaches no majority; another one may.</summary>
    public sealed record Unavailable(string Reason) : SnapshotPage;
}
