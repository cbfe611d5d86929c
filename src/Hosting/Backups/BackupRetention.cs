using OrleansKv.Backups;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Selects the backups to keep: the newest ones, the last nonempty point-in-time snapshot, the last before each recent
/// clear, and any with at least twice as many keys as every later one, as before a mass delete. Several clears are
/// covered, because a restore may need a second clear; covering all of them would fill the folder.
/// </summary>
internal static class BackupRetention
{
    /// <param name="all">The intact backups, the newest first.</param>
    /// <param name="pinned">When the last backup before each recent clear began.</param>
    public static IEnumerable<BackupHeader> Kept(IEnumerable<BackupHeader> all, int keep, DateTimeOffset[] pinned)
    {
        var (mostKeys, hasSnapshot) = (0L, false);
        foreach (var (newer, backup) in all.Index())
        {
            var keys = backup.Totals.Keys;
            // Most keys were deleted after it. Each such backup is twice as large as the next, so there are few.
            var isBeforeLoss = keys > 0 && keys >= 2 * mostKeys;
            var isLastSnapshot = keys > 0 && backup.IsSnapshot && !hasSnapshot;
            if (newer < keep || isBeforeLoss || isLastSnapshot || pinned.Contains(backup.Started)) yield return backup;
            (mostKeys, hasSnapshot) = (Math.Max(mostKeys, keys), hasSnapshot || isLastSnapshot);
        }
    }
}
