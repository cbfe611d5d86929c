namespace OrleansKv.Storage;

/// <summary>
/// The feature levels from which releases can read parts of a store. A disk that waits for its upgrade still commits
/// its starts and its configuration, and must stay usable by the release that wrote it (rule R146).
/// </summary>
public static class DiskLevels
{
    /// <summary>A joint configuration, or one that does not name the disk.</summary>
    public const int VoterChanges = 3;

    /// <summary>The file with the summary of the keys.</summary>
    public const int Summaries = 3;

    /// <summary>The number of keys in every commit.</summary>
    public const int Totals = 4;

    /// <summary>The census in every commit (rule R129).</summary>
    public const int Censuses = 5;
}
