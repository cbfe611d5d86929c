using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>Which entry a row has, without the entry.</summary>
/// <param name="Accepted">None when the register was only promised.</param>
/// <param name="Epoch">The clear epoch of the entry.</param>
/// <param name="Bytes">About the size of the entry; the same on all replicas.</param>
public readonly record struct RowHead(Key Key, Ballot Accepted, long Epoch, int Bytes);
