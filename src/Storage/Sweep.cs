using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// Erases the rows of older clear epochs in one step (rule R65): all rows are deleted, and the few that a clear leaves
/// are written again. If they are many, the eraser removes the others one by one.
/// </summary>
public static class Sweep
{
    /// <summary>Below this, erasing row by row takes under a second and saves the compaction after a sweep.</summary>
    internal const long MinRows = 2000;

    /// <summary>The writer reads and writes what is kept, and all changes wait for that.</summary>
    private const int MaxKeptRows = 10_000;
    private const long MaxKeptBytes = 16 << 20;

    /// <summary>A write that does not fit ends the node.</summary>
    private const long MaxKeptOnFullDisk = 128 << 10;

    /// <summary>Called for a commit that enters a new clear epoch: raises its floor above all rows before it.</summary>
    /// <returns>The commit that must follow it immediately; null if the store is not swept.</returns>
    public static StoreBatch? Plan(IAcceptorStore store, StoreBatch clear)
    {
        if (clear.State is not { } state || state.Epoch == store.State.Epoch) return null;
        if (store.Highest is not { } highest) return null;
        var system = store.Scan(KeySpan.OfPrefix(Key.SystemPrefix), descending: false, MaxKeptRows + 1);
        if (system.Count > MaxKeptRows) return null;
        system = [.. system.Where(key => key.IsSystem)];
        var left = (store.Room == DiskRoom.Ample ? MaxKeptBytes : MaxKeptOnFullDisk)
            - clear.Rows.Sum(row => (long)RowSize.Of(row.Key, row.Value));
        if (left < 0 || system.Any(key => (left -= RowSize.Of(key, store.Read(key))) < 0)) return null;
        var floor = new Floor(
            Ballot.Max(state.Floor.Ballot, highest.Ballot), Math.Max(state.Floor.Revision, highest.Revision));
        clear.State = state with { Floor = floor };
        return new() { Survivors = [.. system.Union(clear.Rows.Keys)] };
    }

    /// <summary>A floor at which a row could be erased as well (rule R27).</summary>
    public static Floor Including(this Floor floor, Register row) =>
        new(Ballot.Max(floor.Ballot, row.Promised), Math.Max(floor.Revision, row.Entry?.HighestRevision ?? 0));
}
