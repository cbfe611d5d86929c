namespace OrleansKv;

/// <summary>
/// The basic operations of the store (get, change, clear and list), whether they run through grains or directly on the
/// replicas.
/// </summary>
/// <remarks>
/// No call lasts longer than the operation timeout. Expected outcomes are results; an exception is a bug or a
/// canceled wait. A canceled change may have taken effect.
/// </remarks>
internal interface IKeyValueStore
{
    /// <summary>Reads one key.</summary>
    ValueTask<ReadResult> GetAsync(Key key, Consistency consistency, CancellationToken cancellationToken);

    /// <summary>Applies one change. Committed means that it is synced to the disks of a majority.</summary>
    ValueTask<Outcome> ChangeAsync(Key key, Change change, CancellationToken cancellationToken);

    /// <summary>Deletes everything, atomically, in constant time.</summary>
    /// <param name="revisionFloor">
    /// A number that all later revisions will exceed, at most <see cref="Limits.RevisionFloor"/>; 0 sets no such bound.
    /// </param>
    ValueTask<Outcome> ClearAsync(long revisionFloor, CancellationToken cancellationToken);

    /// <summary>
    /// Lists one page of keys in byte order, each read linearizably. The query's mode may ask for a count or the next
    /// key of a queue instead.
    /// </summary>
    ValueTask<ListResult> ListAsync(ListQuery query, CancellationToken cancellationToken);
}
