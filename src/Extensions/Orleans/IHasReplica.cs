namespace OrleansKv.Providers;

/// <summary>A store client that runs in the same process as a node, and can read its replica directly.</summary>
internal interface IHasReplica
{
    /// <summary>Reads a key from the local replica only. This needs no network call, but may be stale.</summary>
    /// <returns>Null if the replica cannot answer.</returns>
    ValueTask<LocalHint?> PeekAsync(string key);
}
