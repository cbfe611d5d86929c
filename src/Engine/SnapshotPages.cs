using OrleansKv.Backups;

namespace OrleansKv.Engine;

/// <summary>What the pages of backups and of snapshot listings have in common.</summary>
internal static class SnapshotPages
{
    /// <summary>The name under which the caller's snapshots are limited; null for an admin.</summary>
    public static string? ReaderOf(Caller caller) => caller.Grant.Role == Role.Admin ? null : caller.Grant.Holder;

    public static Result<SnapshotPage.Read> ResultOf(SnapshotPage page) => page switch
    {
        SnapshotPage.Failed failed => new Refusal.NoSnapshot(failed.Reason),
        SnapshotPage.Unavailable lost => new Refusal.Unavailable(lost.Reason),
        _ => (SnapshotPage.Read)page,
    };

    /// <summary>Removes the prefix of the caller's application from the keys, and optionally the histories.</summary>
    public static SnapshotPage.Read AsSeenBy(this SnapshotPage.Read page, Caller caller, bool withHistories)
    {
        if (!withHistories && page.Records.HasHistories)
            Rewrite(entries => entries.Where(e => !e.IsDeleted).Select(e => e with { History = default }));
        if (caller.Application is not null)
            Rewrite(entries => entries.Select(e => e with { Key = Applications.Plain(e.Key) }));
        return page;

        void Rewrite(Func<List<BackupItem.Entry>, IEnumerable<BackupItem.Entry>> change) =>
            page = page with { Records = BackupRecords.Of(change(page.Records.Decode())) };
    }
}
