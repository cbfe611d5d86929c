namespace OrleansKv.Consensus;

/// <summary>
/// The versions of the formats that nodes send and store (rule R59). A release opens disks of all levels up to its own,
/// but votes only from <see cref="Oldest"/> on. docs/internals/protocol/versions.md lists them.
/// </summary>
internal static class FeatureLevel
{
    /// <summary>The level assumed for a disk or a release that states none.</summary>
    public const int First = 1;

    /// <summary>The lowest level at which this program votes and serves (rule R146). New disks begin there.</summary>
    public const int Oldest = 6;

    /// <summary>The highest level that this program knows.</summary>
    public const int Latest = 6;
}
