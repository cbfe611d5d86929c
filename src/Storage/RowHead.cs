using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>Which entry a row has, without the entry.</summary>
/// <param name="Accepted">None when the register was only promised.</param>
/// <param name="Epoch">The clear epoch of the entry.</param>
public readonly record struct RowHead(Key Key, Ballot Accepted, long Epoch)
{
    internal static RowHead Of(StoredRow row) => new(row.Key, row.Register!.Accepted, row.Register.Entry?.Epoch ?? 0);
}
