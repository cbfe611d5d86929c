using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// Decides which requests a replica refuses as its disk fills up. New values and locks are refused first, so that the
/// remaining space serves to delete keys and to finish the writes that have begun (rule R111).
/// </summary>
internal static class FullDiskRules
{
    /// <summary>How full the disk must be for a request to be refused; null if it is never refused.</summary>
    /// <param name="row">This replica's row for the request's key; null if it has none.</param>
    /// <param name="hasNoMajorityRoom">Whether the voters that have disk space are too few for a majority.</param>
    public static DiskRoom? RefusedFrom(ReplicaWork work, Register? row, Func<bool> hasNoMajorityRoom)
    {
        // Only accepts store values. The keys on which the cluster itself depends are exempt: they are few and small,
        // and evicting a node needs them.
        if (work.Request is not Request.Accept { Entry: var entry, Key.IsClusterMetadata: false }) return null;

        // While no majority has room, proposers refuse new values themselves. An accept from a proposer then finishes
        // an earlier write, which would otherwise block the reads of its key.
        var isNeeded = !work.IsCopy && hasNoMajorityRoom();

        // Check locks first. A lock keeps the revision, so the next check would admit it, and then its write too.
        var addsLock = entry.Lock is not null && entry.Lock != row?.Entry?.Lock;
        if (addsLock && !isNeeded) return DiskRoom.Full;

        // A read may have to propose the stored revision again, and reads must work on a full disk.
        if (row?.Entry?.Epoch == entry.Epoch && row.Entry.Revision == entry.Revision) return null;

        // If the write that releases a lock were refused, a committed transaction would keep its keys locked.
        var isBegun = row?.Entry?.Lock is not null || isNeeded;
        return AddsNoValue(entry, row?.Entry) || isBegun ? DiskRoom.Exhausted : DiskRoom.Full;
    }

    /// <summary>Whether an entry only deletes or shrinks the stored one, and so is not a new value.</summary>
    /// <remarks>
    /// The history of a tombstone can contain values that this replica has refused, unless the tombstone directly
    /// follows the stored value. A tombstone without a history or lock always qualifies, even if it holds the result of
    /// a getdel: no replica could erase it otherwise, and the consumed jobs of a queue would fill the other disks.
    /// </remarks>
    private static bool AddsNoValue(Entry entry, Entry? stored) =>
        entry.IsVacant || entry.Bytes < stored?.Bytes
        || (entry.IsTombstone && stored is { IsTombstone: false } && entry.Revision == stored.Revision + 1);
}
