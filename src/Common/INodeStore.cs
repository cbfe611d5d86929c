using OrleansKv.Backups;

namespace OrleansKv;

/// <summary>The store of one node, as the engine uses it and the replica provides it.</summary>
public interface INodeStore : IKeyValueStore
{
    /// <param name="deadline">
    /// By the clock of this node, if there is one: the change is not proposed after it, or after the operation timeout.
    /// </param>
    ValueTask<WriteResult> ChangeAsync(Key key, Change change, UnixTime deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Records the retries of a batch in one write, which spares each of them a wait of its own (rule R104). It only
    /// saves time: a retry that it leaves out is recorded when it is carried out.
    /// </summary>
    ValueTask NoteRetriesAsync(IEnumerable<Change> changes, CancellationToken cancellationToken) => default;

    /// <summary>How long a deleted key is kept at least, with the ids of its last changes: timing.grace.</summary>
    TimeSpan Grace => TimeSpan.MaxValue;

    /// <summary>Null if this store keeps no histories.</summary>
    IHistoryStore? Histories => null;

    /// <summary>Strictly serializable.</summary>
    /// <param name="deadline">As for a change.</param>
    /// <returns>
    /// Committed without a value: the last decision has taken effect. Committed with one: an earlier request with this
    /// id has, and the value is its receipt. Otherwise as for a change; TooLong if it exceeds a limit.
    /// </returns>
    ValueTask<WriteResult> TransactAsync(TransactionPlan plan, UnixTime deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Reads the epoch that <see cref="ClearEpochAsync"/> clears, as the revision of the result. Changes nothing.
    /// </summary>
    Task<WriteResult> BeginClearAsync(CancellationToken cancellationToken);

    /// <summary>A clear that may be retried at any node: it deletes what was written until the epoch ended.</summary>
    ValueTask<WriteResult> ClearEpochAsync(long epoch, CancellationToken cancellationToken);

    /// <summary>
    /// A number that no revision issued before the call exceeds, including those of deleted and cleared keys and of
    /// applications.
    /// </summary>
    /// <returns>Null if it cannot be determined at present.</returns>
    ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken);

    /// <summary>
    /// One step of raising the revision floor. After the last one, a key that has had no value since the first begins
    /// above the floor. No value is changed, and every step may be retried.
    /// </summary>
    /// <param name="prefix">The stored keys for which that holds; empty: all ordinary keys.</param>
    /// <param name="cursor">From the previous step; null for the first.</param>
    ValueTask<FloorStep> RaiseFloorAsync(
        long floor, string prefix, string? cursor, CancellationToken cancellationToken);

    /// <summary>A page of the store as it was at one instant (rules R79 to R85).</summary>
    /// <param name="prefix">
    /// A prefix of stored keys; empty: all ordinary keys, and then those of all applications.
    /// </param>
    /// <param name="cursor">From the previous page; null: the instant is now.</param>
    ValueTask<SnapshotPage> ReadSnapshotAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken) =>
        new(new SnapshotPage.Failed("This store has no snapshots."));
}
