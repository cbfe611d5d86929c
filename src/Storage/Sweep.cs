using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// Plans the bulk erase after a clear (rule R65): one commit deletes all rows, and rewrites the few that must survive.
/// If too many must survive, the old rows are instead erased one by one in the background.
/// </summary>
internal static class Sweep
{
    /// <summary>
    /// The minimum row count for a bulk erase. Fewer are erased one by one in under a second, without a compaction.
    /// </summary>
    internal const long MinRows = 2000;

    /// <summary>The limit on surviving rows, because all other changes wait while they are rewritten.</summary>
    private const int MaxKeptRows = 10_000;
    private const long MaxKeptBytes = 16 << 20;

    /// <summary>
    /// The limit on surviving bytes on a nearly full disk, where a write that does not fit would stop the node.
    /// </summary>
    private const long MaxKeptOnFullDisk = 128 << 10;

    /// <summary>
    /// Plans a bulk erase if the given commit enters a new clear epoch. That commit is amended to record the highest
    /// ballot and revision of the rows to be erased.
    /// </summary>
    /// <returns>The commit that must follow it immediately; null if the store is not swept.</returns>
    public static StoreBatch? Plan(IAcceptorStore store, StoreBatch clear)
    {
        // Only a new clear epoch makes the existing rows obsolete. Live values must never be erased (R30).
        if (clear.State is not { } state || state.Epoch == store.State.Epoch) return null;
        // Without a bound on the rows' ballots, erasing them would forget promises (R27).
        if (store.Highest is not { } highest) return null;
        var system = store.Scan(KeySpan.OfPrefix(Key.SystemPrefix), descending: false, MaxKeptRows + 1);
        // The scan may be incomplete, and any system key that it missed would be erased (R65).
        if (system.Count > MaxKeptRows) return null;
        system = [.. system.Where(key => key.IsSystem)];
        var left = (store.Room == DiskRoom.Ample ? MaxKeptBytes : MaxKeptOnFullDisk)
            - clear.Rows.Sum(row => (long)RowSize.Of(row.Key, row.Value));
        if (left < 0 || system.Any(key => (left -= RowSize.Of(key, store.Read(key))) < 0)) return null;
        // An absent key counts as promised at the floor, and continues above its revision. Raising the floor over all
        // rows keeps old ballots rejected and revisions unique after the rows are gone (R27).
        var floor = new Floor(
            Ballot.Max(state.Floor.Ballot, highest.Ballot), Math.Max(state.Floor.Revision, highest.Revision));
        clear.State = state with { Floor = floor };
        // A clear does not affect system keys (R50), and rows in its own commit may belong to the new epoch (R65).
        return new() { Survivors = [.. system.Union(clear.Rows.Keys)] };
    }

    /// <summary>
    /// Raises a bound on erased ballots and revisions to cover one more row, so that erasing the row forgets neither
    /// its promise nor its revision (rule R27).
    /// </summary>
    public static Floor Including(this Floor floor, Register row) =>
        new(Ballot.Max(floor.Ballot, row.Promised), Math.Max(floor.Revision, row.Entry?.HighestRevision ?? 0));
}
