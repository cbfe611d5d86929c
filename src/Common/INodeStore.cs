namespace OrleansKv;

/// <summary>The store of one node, as the engine uses it and the replica provides it.</summary>
public interface INodeStore : IKeyValueStore
{
    /// <param name="deadline">
    /// By the clock of this node, if there is one: the change is not proposed after it, or after the operation timeout.
    /// </param>
    ValueTask<WriteResult> ChangeAsync(Key key, Change change, UnixTime deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Reads the epoch that <see cref="ClearEpochAsync"/> clears, as the revision of the result. Changes nothing.
    /// </summary>
    Task<WriteResult> BeginClearAsync(CancellationToken cancellationToken);

    /// <summary>A clear that may be repeated at any node: it deletes what was written until the epoch ended.</summary>
    ValueTask<WriteResult> ClearEpochAsync(long epoch, CancellationToken cancellationToken);

    /// <summary>
    /// A number that no revision issued before the call exceeds, including those of deleted and cleared keys and of
    /// applications.
    /// </summary>
    /// <returns>Null if it cannot be determined at present.</returns>
    ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken);
}
