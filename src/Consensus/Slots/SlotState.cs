using OrleansKv.Consensus.Codec;

namespace OrleansKv.Consensus.Slots;

/// <summary>
/// The chosen state of a slot: a system key whose compare-and-set commits or aborts a transaction (rule R91).
/// </summary>
/// <remarks>
/// Even a large record takes one slot. Otherwise every reader, backup and recovery would have to join its parts.
/// </remarks>
/// <param name="Record">The writes of the execution at the revision before; empty if it has committed none.</param>
public sealed record SlotState(long Revision, IReadOnlyDictionary<Key, LockedWrite> Record)
{
    /// <summary>The value of a slot without a record.</summary>
    public static readonly Value Empty = new(ReadOnlyMemory<byte>.Empty, Value.Binary);

    /// <summary>Decodes the chosen entry of a slot.</summary>
    /// <param name="slot">Null if the slot has no entry.</param>
    public static SlotState Of(Entry? slot) => new(slot?.Revision ?? 0, LockCodec.ReadRecord(slot?.Value ?? Empty));

    public bool IsOpen(SlotExecution execution) => Revision <= execution.Revision;

    /// <summary>The step that ends the lock of an execution that is no longer open.</summary>
    public LockStep.Release ReleaseOf(SlotExecution execution, Key key) =>
        new(execution, Revision == execution.Revision + 1 ? Record.GetValueOrDefault(key) : null);

    /// <summary>
    /// A locked entry as it is once its lock is released: with the write, if the execution has committed one at this
    /// base. Nothing is stored. An execution that is open counts as aborted.
    /// </summary>
    public Entry Resolve(Key key, Entry locked) =>
        Batch.Apply(locked, [new Proposal(null, 0) { Step = ReleaseOf(locked.Lock!.Execution, key) }]).Entry;
}
