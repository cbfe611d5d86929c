using OrleansKv.Consensus;

namespace OrleansKv.Replication.Operations;

/// <summary>
/// How Orleans plugs in to <see cref="NodeStore"/>: which node owns a key, and how to call its grain on this node.
/// </summary>
public interface IKeyGrains
{
    /// <summary>How many grains of this node are active.</summary>
    int Active { get; }

    /// <summary>The node that owns the key; null while none is known.</summary>
    NodeId? OwnerOf(Key key);

    /// <summary>Proposes the change through the key's grain on this node.</summary>
    /// <exception cref="Exception">
    /// The grain did not answer. The change may have taken effect, or may still.
    /// </exception>
    Task<WriteResult> ChangeAsync(Key key, Change change, Deadline deadline);

    /// <summary>Has the key's grain, on this node, read with proof: a confirm, or the identity written.</summary>
    /// <exception cref="Exception">The grain did not answer.</exception>
    Task<ReadResult> ReadAsync(Key key, Deadline deadline);
}
