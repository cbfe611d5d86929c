namespace OrleansKv.Consensus;

/// <summary>
/// Says which clear epoch applies to a key. Each clear of the store begins a new epoch, but system keys stay in a fixed
/// one (rule R50). Every comparison of an entry's epoch with a replica's goes through this class.
/// </summary>
internal static class ClearEpochs
{
    /// <summary>The fixed epoch of the keys that survive a clear. The epochs of ordinary keys start at 1.</summary>
    public const long OfSystemKeys = 0;

    /// <summary>The epoch that an entry of this key must have to count as present.</summary>
    /// <param name="epoch">The clear epoch of the replica.</param>
    public static long Of(Key key, long epoch) => key.IsSystem ? OfSystemKeys : epoch;

    /// <summary>
    /// The clear epoch that this key's entry must have to show in watches and replica comparisons. Entries of the
    /// store's internal keys never have that epoch.
    /// </summary>
    public static long Visible(Key key, long epoch) => key.IsOfApplication ? OfSystemKeys : epoch;
}
