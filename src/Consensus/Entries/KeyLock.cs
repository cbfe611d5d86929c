using System.Globalization;

namespace OrleansKv.Consensus;

/// <summary>The lock of a transaction on an entry (docs/internals/protocol/transactions.md).</summary>
/// <param name="ArrivedAt">
/// When the transaction's request arrived, in Unix milliseconds; the same for all executions. Only sets priority.
/// </param>
internal sealed record KeyLock(SlotExecution Execution, long ArrivedAt)
{
    /// <summary>
    /// The most revisions that the key may gain when this lock is released: 1 to <see cref="Limits.BatchChanges"/>
    /// (rule R113).
    /// </summary>
    public int Span { get; init; } = 1;

    /// <summary>
    /// The lock's priority, oldest first. The order is total, so one of two transactions that wait for each other is
    /// always aborted.
    /// </summary>
    public (long, byte, int, long) Rank => (ArrivedAt, Execution.Node.Number, Execution.Slot, Execution.Revision);

    public bool IsOlderThan(KeyLock other) => Rank.CompareTo(other.Rank) < 0;
}

/// <summary>
/// Identifies an execution (one attempt of a transaction to lock and commit) by its slot, the system key that will hold
/// its commit record. The execution is undecided while the slot has this revision.
/// </summary>
internal readonly record struct SlotExecution(NodeId Node, int Slot, long Revision)
{
    /// <summary>The number of slots per node, which limits the node's concurrent executions.</summary>
    public const int Slots = 64;

    /// <summary>
    /// The prefix of the keys that hold commit records. It lies within a range that was already reserved, so it hides
    /// no key that a client stored under an older release.
    /// </summary>
    public const string SlotPrefix = "_/membership/.txn/";

    public Key SlotKey => Key.TryCreateAny(
        string.Create(CultureInfo.InvariantCulture, $"{SlotPrefix}{Node}/{Slot}"), out var key, out _)
        ? key
        : throw new InvalidOperationException("A slot's name is not a valid key.");

    /// <summary>Parses the name of a key that holds commit records.</summary>
    /// <returns>The slot, at revision 0; null for any other key.</returns>
    public static SlotExecution? OfSlot(Key key) =>
        key.Text.StartsWith(SlotPrefix, StringComparison.Ordinal)
        && key.Text[SlotPrefix.Length..].Split('/') is [var name, var number]
        && NodeId.TryParse(name, out var node)
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var slot) && slot < Slots
            ? new(node, slot, 0)
            : null;
}
