namespace OrleansKv.Backups;

/// <summary>
/// A progress report that the node program prints, one per line, while it recovers a data folder into a backup.
/// </summary>
/// <param name="Keys">The number of keys written so far.</param>
/// <param name="Total">The registers of the store, including deleted keys; 0 if unknown.</param>
/// <param name="Bytes">The size of the complete file; null while it is being written.</param>
/// <param name="Loss">What the store is known to have lost; null if it is whole.</param>
/// <param name="Unreadable">Keys that could not be read.</param>
/// <param name="UnreadableKeys">The names of the first of them, as far as they are known.</param>
/// <param name="Locks">Keys that a transaction had locked.</param>
/// <param name="Warning">Why the folder may be far older than the cluster was; null if there is no sign of it.</param>
internal sealed record RecoveryReport(
    long Keys, long Total, long? Bytes = null, string? Loss = null, long Unreadable = 0,
    IReadOnlyList<string>? UnreadableKeys = null, long Locks = 0, string? Warning = null);
