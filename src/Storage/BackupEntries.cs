using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;

namespace OrleansKv.Storage;

/// <summary>Converts between replica entries and backup entries, including histories (rule R138).</summary>
internal static class BackupEntries
{
    /// <summary>Converts a replica's entry to the form that a backup stores.</summary>
    /// <param name="entry">The entry, with any transaction lock already resolved.</param>
    /// <returns>Null for a deleted key that has no earlier revisions.</returns>
    public static BackupItem.Entry? ToBackup(this Entry entry, Key key)
    {
        if (entry is { IsTombstone: true, HasPast: false }) return null;
        var history = entry.History?.ToBackup() ?? default;
        return BackupItem.Entry.Of(key, entry.Value, entry.Revision, entry.ExpiresAt, history);
    }

    /// <summary>
    /// Converts a backup's entry to a replica's entry at the given revision. A deleted key gets a dummy operation id,
    /// because a tombstone without ids would mean that the key was never written.
    /// </summary>
    /// <exception cref="FormatException">Its history is damaged.</exception>
    internal static Entry ToEntry(this BackupItem.Entry saved, long epoch, long revision)
    {
        Entry entry = saved.IsDeleted
            ? new(epoch, revision, null, saved.ExpiresAt, Since: revision - 1, [new(default, revision, false, 0)])
            : new(epoch, revision, saved.Value, saved.ExpiresAt, Since: revision, []);
        return saved.History.IsEmpty ? entry : entry with { History = HistoryOf(saved, revision) };
    }

    private static EntryHistory HistoryOf(BackupItem.Entry saved, long revision)
    {
        try
        {
            var history = EntryHistory.FromBackup(saved.History.Span);
            return history.Current.Revision < revision
                ? history.RestoredAt(revision)
                : throw new CodecException("The history's revision is above the backup's revision floor.");
        }
        catch (CodecException e)
        {
            throw new FormatException($"the history of '{saved.Key}' is not valid", e);
        }
    }
}
