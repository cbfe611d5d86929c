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
    /// <param name="pinned">For each recent clear, the time up to which backups precede it.</param>
    public static IEnumerable<BackupHeader> Kept(IReadOnlyList<BackupHeader> all, int keep, DateTimeOffset[] pinned)
    {
        var beforeClears = pinned.Select(pin => all.FirstOrDefault(one => one.Started <= pin && one.Totals.Keys > 0))
            .ToArray();
        var (mostKeys, hasSnapshot) = (0L, false);
        foreach (var (newer, backup) in all.Index())
        {
            var keys = backup.Totals.Keys;
            // Most keys were deleted after it. Each such backup is twice as large as the next, so there are few.
            var isBeforeLoss = keys > 0 && keys >= 2 * mostKeys;
            var isLastSnapshot = keys > 0 && backup.IsSnapshot && !hasSnapshot;
            if (newer < keep || isBeforeLoss || isLastSnapshot || beforeClears.Contains(backup)) yield return backup;
            (mostKeys, hasSnapshot) = (Math.Max(mostKeys, keys), hasSnapshot || isLastSnapshot);
        }
    }
}
