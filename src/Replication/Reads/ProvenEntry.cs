using OrleansKv.Consensus;

namespace OrleansKv.Replication.Reads;

/// <summary>The state of a key that a majority has confirmed.</summary>
/// <param name="Entry">The chosen entry; null if the key is proven to have none.</param>
internal sealed record ProvenEntry(Entry? Entry)
{
    /// <summary>The clear epoch in which the entry was proven.</summary>
    public long Epoch { get; init; } = Entry?.Epoch ?? 0;

    /// <summary>Whether the key's grain gave one of the answers.</summary>
    internal bool IsByGrain { get; init; }
}
