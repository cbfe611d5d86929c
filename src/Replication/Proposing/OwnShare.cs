using OrleansKv.Consensus;

namespace OrleansKv.Replication.Proposing;

/// <summary>Holds the term that this node has prepared for all keys that hash to it (rule R56).</summary>
internal sealed class OwnShare
{
    /// <summary>The share term, which saves a prepare per key; null until the node has one.</summary>
    public ShareTerm? Term
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }
}
