namespace OrleansKv.Storage;

/// <summary>The backup from which a store was loaded before its cluster was formed (rule R86).</summary>
/// <param name="Digest">The first half of the digest of the file.</param>
/// <param name="Rows">The rows that were loaded; they got the change numbers from 1 to this one.</param>
public sealed record StoreOrigin(Guid Digest, long Rows);
