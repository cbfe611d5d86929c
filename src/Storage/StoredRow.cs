using OrleansKv.Consensus;

namespace OrleansKv.Storage;

/// <summary>
/// A key with its register and the change number under which it was stored. The register is null if the row was erased;
/// an erasure has a change number too.
/// </summary>
internal sealed record StoredRow(Key Key, Register? Register, long Change)
{
    /// <summary>The approximate size of the row in memory, in bytes.</summary>
    public int Bytes { get; init; } = RowSize.Of(Key, Register);

    /// <summary>
    /// The approximate size on disk of the row's record and its entry in the index of changes, in bytes. An erased row
    /// has neither.
    /// </summary>
    public int BytesOnDisk => Register is null ? 0 : Bytes - RowSize.OnlyInMemory;

    /// <summary>
    /// Whether replacing this row removes the trace of a deletion in the current clear epoch, which watchers may not
    /// have received yet (rule R119).
    /// </summary>
    public bool IsDeletionErasedBy(Register? next, long epoch) =>
        Register?.Entry is { } entry && (next?.Entry is { } later ? later.FollowsErased(entry) : entry.IsTombstone)
        && entry.Epoch == ClearEpochs.Visible(Key, epoch);
}

/// <summary>
/// Estimates the size of a register in memory, in bytes. The store's memory limits rely on it, so it must never be far
/// too low.
/// </summary>
internal static class RowSize
{
    private const int OfRow = 512; // objects, dictionary and list nodes

    /// <summary>The part of a row's estimated size that is memory overhead, and is not written to disk.</summary>
    public const int OnlyInMemory = 392;

    public static int Of(Key key, Register? register)
    {
        var bytes = OfRow + (key.Text.Length * sizeof(char));
        if (register?.Entry is not { } entry) return bytes;
        return bytes + entry.Bytes;
    }
}
