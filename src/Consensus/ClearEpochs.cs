namespace OrleansKv.Consensus;

/// <summary>
/// The clear epoch in which a key is read and written (rule R50). Whatever compares the epoch of an entry with that of
/// a replica asks here.
/// </summary>
public static class ClearEpochs
{
    /// <summary>The fixed epoch of the keys that survive a clear. The epochs of ordinary keys start at 1.</summary>
    public const long OfSystemKeys = 0;

    /// <summary>The epoch that an entry of this key must have to count as present.</summary>
    /// <param name="epoch">The clear epoch of the replica.</param>
    public static long Of(Key key, long epoch) => key.IsSystem ? OfSystemKeys : epoch;

    /// <summary>
    /// The epoch of the entries that clients see, for comparisons and watches. No entry of the store's own keys has it.
    /// </summary>
    public static long Visible(Key key, long epoch) => key.IsOfApplication ? OfSystemKeys : epoch;
}
