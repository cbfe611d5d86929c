namespace OrleansKv.Storage;

/// <summary>The backup from which a store was loaded before its cluster was formed (rule R86).</summary>
/// <param name="Digest">The first 16 bytes of the backup file's digest.</param>
/// <param name="Rows">The number of rows loaded, which have the change numbers 1 to Rows.</param>
/// <param name="Floor">The revision floor at which they were loaded; 0 if a release before 2.0 loaded them.</param>
internal sealed record StoreOrigin(Guid Digest, long Rows, long Floor);
