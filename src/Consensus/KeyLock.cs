using System.Globalization;

namespace OrleansKv.Consensus;

/// <summary>The lock of a transaction on an entry (docs/internals/protocol/transactions.md).</summary>
/// <param name="ArrivedAt">
/// Unix milliseconds at which its request arrived, the same for all its executions. It only decides who goes first.
/// </param>
public sealed record KeyLock(SlotExecution Execution, long ArrivedAt)
{
    /// <summary>The most revisions that its release may add: 1 to <see cref="Limits.BatchChanges"/> (R113).</summary>
    public int Span { get; init; } = 1;

    /// <summary>A total order, so that of two transactions that wait for each other one gives way.</summary>
    public (long, byte, int, long) Rank => (ArrivedAt, Execution.Node.Number, Execution.Slot, Execution.Revision);

    public bool IsOlderThan(KeyLock other) => Rank.CompareTo(other.Rank) < 0;
}

/// <summary>
/// One execution of a transaction: a slot of its node, at the revision at which the execution is open.
/// </summary>
public readonly record struct SlotExecution(NodeId Node, int Slot, long Revision)
{
    /// <summary>The slots of one node, and so the executions that it has open at a time.</summary>
    public const int Slots = 64;

    /// <summary>Within a range of system keys that exists, so that it hides no legacy key.</summary>
    public const string SlotPrefix = "_/membership/.txn/";

    public Key SlotKey => Key.TryCreateAny(
        string.Create(CultureInfo.InvariantCulture, $"{SlotPrefix}{Node}/{Slot}"), out var key, out _)
        ? key
        : throw new InvalidOperationException("The name of a slot is a key.");

    /// <returns>The slot, at revision 0; null if the key is none.</returns>
    public static SlotExecution? OfSlot(Key key) =>
        key.Text.StartsWith(SlotPrefix, StringComparison.Ordinal)
        && key.Text[SlotPrefix.Length..].Split('/') is [var name, var number]
        && NodeId.TryParse(name, out var node)
        && int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var slot) && slot < Slots
            ? new(node, slot, 0)
            : null;
}
