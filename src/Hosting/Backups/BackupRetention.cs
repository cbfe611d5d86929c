using OrleansKv.Backups;

namespace OrleansKv.Hosting.Backups;

/// <summary>
/// Selects the backups to keep: the newest ones, the last nonempty point-in-time snapshot, the last before the latest
/// clear, and any with at least twice as many keys as every later one, as before a mass delete.
/// </summary>
internal static class BackupRetention
{
    /// <param name="all">The intact backups, the newest first.</param>
    /// <param name="beforeClear">When the last backup before the latest clear began.</param>
    public static IEnumerable<BackupHeader> Kept(IEnumerable<BackupHeader> all, int keep, DateTimeOffset? beforeClear)
    {
        var (mostKeys, hasSnapshot) = (0L, false);
        foreach (var (newer, backup) in all.Index())
        {
            var keys = backup.Totals.Keys;
            // Most keys were deleted after it. Each such backup is twice as large as the next, so there are few.
            var isBeforeLoss = keys > 0 && keys >= 2 * mostKeys;
            var isLastSnapshot = keys > 0 && backup.IsSnapshot && !hasSnapshot;
            if (newer < keep || isBeforeLoss || isLastSnapshot || backup.Started == beforeClear) yield return backup;
            (mostKeys, hasSnapshot) = (Math.Max(mostKeys, keys), hasSnapshot || isLastSnapshot);
        }
    }
}
