using OrleansKv.Consensus.Codec;

namespace OrleansKv.Consensus.Slots;

/// <summary>
/// The chosen state of a slot: a system key whose compare-and-set commits or aborts a transaction (rule R91).
/// </summary>
/// <remarks>
/// Even a large record takes one slot. Otherwise every reader, backup and recovery would have to join its parts.
/// </remarks>
/// <param name="Record">The writes that the execution at the previous revision committed; empty if none.</param>
internal sealed record SlotState(long Revision, IReadOnlyDictionary<Key, LockedWrite> Record)
{
    /// <summary>The value of a commit-record key that holds no commit record.</summary>
    public static readonly Value Empty = new(ReadOnlyMemory<byte>.Empty, Value.Binary);

    /// <summary>Decodes the chosen entry of a commit-record key.</summary>
    /// <param name="slot">Null if the slot has no entry.</param>
    public static SlotState Of(Entry? slot) => new(slot?.Revision ?? 0, LockCodec.ReadRecord(slot?.Value ?? Empty));

    public bool IsOpen(SlotExecution execution) => Revision <= execution.Revision;

    /// <summary>
    /// Creates the release of a decided transaction's lock, with its write to the key if this commit record has one.
    /// </summary>
    public LockStep.Release ReleaseOf(SlotExecution execution, Key key) =>
        new(execution, Revision == execution.Revision + 1 ? Record.GetValueOrDefault(key) : null);

    /// <summary>
    /// Computes how a locked entry will look after the release, without storing anything. The transaction's write is
    /// included if it was committed for this revision. An undecided transaction counts as aborted.
    /// </summary>
    public Entry Resolve(Key key, Entry locked) =>
        Batch.Apply(locked, [new Proposal(ReleaseOf(locked.Lock!.Execution, key), 0)]).Entry;
}
