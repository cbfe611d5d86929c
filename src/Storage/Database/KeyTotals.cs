using OrleansKv.Consensus;
using OrleansKv.Consensus.Binary;
using OrleansKv.Consensus.Codec;

namespace OrleansKv.Storage;

/// <summary>
/// A store's key counts, and the highest ballot and revision of its rows. The maxima do not fall when a row is removed.
/// </summary>
/// <param name="Epoch">The clear epoch.</param>
/// <param name="HighestRevision">
/// The highest revision of the rows that a backup includes, or the revision floor if that is higher. The floor covers
/// erased rows, and a restore raises it too.
/// </param>
/// <param name="Count">Keys that have a value, without system keys.</param>
/// <param name="OfApplications">Keys of applications that have a value.</param>
/// <param name="Cleared">Rows that have a value of an older clear epoch.</param>
/// <param name="Highest">The highest ballot and revision of the rows, not counting system keys.</param>
internal record struct KeyTotals(
    long Epoch, long HighestRevision, long Count, long OfApplications, long Cleared, Floor Highest, Floor HighestOfAll)
{
    public static KeyTotals Read(ref ByteReader from) => new(
        from.Number(), from.Number(), from.Number(), from.Number(), from.Number(),
        new(EntryCodec.ReadBallot(ref from), from.Number()), new(EntryCodec.ReadBallot(ref from), from.Number()));

    public readonly void Write(ByteWriter to)
    {
        foreach (var number in (ReadOnlySpan<long>)[Epoch, HighestRevision, Count, OfApplications, Cleared])
            to.Number(number);
        foreach (var floor in (ReadOnlySpan<Floor>)[Highest, HighestOfAll])
        {
            EntryCodec.Write(to, floor.Ballot);
            to.Number(floor.Revision);
        }
    }

    public readonly KeyTotals After(PreparedCommit commit)
    {
        var totals = this;
        totals.Advance(commit.State.State);
        if (commit.Survivors is { } survivors)
        {
            totals.Count = 0;
            totals.OfApplications = 0;
            totals.Cleared = 0;
            foreach (var row in survivors) totals.Add(row, +1);
        }
        foreach (var row in commit.After)
        {
            totals.Add(commit.Before[row.Key], -1);
            totals.Add(row, +1);
        }
        return totals;
    }

    /// <summary>
    /// Updates the totals for a new replica state. After a clear, all ordinary values count as cleared.
    /// </summary>
    public void Advance(ReplicaState state)
    {
        if (state.Epoch > Epoch)
        {
            Epoch = state.Epoch;
            Cleared += Count;
            Count = 0;
        }
        HighestRevision = Math.Max(HighestRevision, state.Floor.Revision);
    }

    /// <summary>Adds a row to the totals, or subtracts it.</summary>
    /// <param name="sign">+1 to add, -1 to subtract.</param>
    public void Add(StoredRow? stored, int sign)
    {
        if (stored is not { Key: var key, Register: { } row }) return;
        if (sign > 0)
        {
            HighestOfAll = HighestOfAll.Including(row);
            if (!key.IsSystem) Highest = Highest.Including(row);
            if (key.IsBackedUp()) HighestRevision = Math.Max(HighestRevision, row.Entry?.HighestRevision ?? 0);
        }
        if (row.Entry is not { IsTombstone: false } entry) return;
        if (entry.Epoch != ClearEpochs.Of(key, Epoch)) Cleared += sign;
        else if (!key.IsSystem) Count += sign;
        else if (key.IsOfApplication) OfApplications += sign;
    }
}
