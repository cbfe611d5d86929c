namespace OrleansKv.Storage;

/// <summary>
/// The feature level at which each part of the disk format was introduced. A disk below that level still records
/// restarts and configuration changes, but must stay readable by the release that wrote it (rule R146).
/// </summary>
internal static class DiskLevels
{
    /// <summary>
    /// The first level that can store a change of voters in progress, or a configuration without this disk.
    /// </summary>
    public const int VoterChanges = 3;

    /// <summary>The first level that saves key statistics in the file store.keys.</summary>
    public const int Summaries = 3;

    /// <summary>The first level that stores the number of keys in every commit.</summary>
    public const int Totals = 4;

    /// <summary>
    /// The first level that stores a <see cref="KeyCensus"/>, for comparing replicas, in every commit (rule R129).
    /// </summary>
    public const int Censuses = 5;

    /// <summary>The first level whose commits go to the store's own write-ahead log, instead of RocksDB's.</summary>
    public const int WriteAheadLog = 6;
}
