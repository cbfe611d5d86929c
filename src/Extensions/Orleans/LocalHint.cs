namespace OrleansKv.Providers;

/// <summary>What one replica has stored for a key. It may be stale, or a write that was never chosen.</summary>
/// <remarks>
/// A hint hides its revision, so that no condition can use it: a write that only this replica has stored has the same
/// revision as the one that the other nodes chose instead.
/// </remarks>
internal sealed class LocalHint
{
    private readonly ReadResult.Found? _found;

    private LocalHint(ReadResult.Found? found) => _found = found;

    /// <summary>The stored value; null if the replica has none.</summary>
    public Value? Value => _found?.Value;

    /// <returns>Null if the replica did not answer.</returns>
    public static LocalHint? Of(ReadResult local) =>
        local is ReadResult.Unavailable ? null : new(local as ReadResult.Found);

    /// <summary>Whether the replica has stored another value, even an equal one, since the earlier hint.</summary>
    public bool IsNewerThan(LocalHint? earlier) => _found?.Revision > (earlier?._found?.Revision ?? 0);
}
