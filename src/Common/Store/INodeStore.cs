using OrleansKv.Backups;

namespace OrleansKv;

/// <summary>
/// The interface through which the engine uses the replicated store. The node's replica implements it.
/// </summary>
internal interface INodeStore : IKeyValueStore
{
    /// <summary>Applies one change of a key for a client's request.</summary>
    ValueTask<Outcome> ChangeAsync(Key key, Change change, Arrival arrival, CancellationToken cancellationToken);

    /// <summary>
    /// Applies those changes that can share a round (rule R210). The changes are first attempts without receipts, of
    /// different keys; there are at most <see cref="Limits.PageKeys"/> of them, and 1 MiB.
    /// </summary>
    /// <returns>The outcomes, in order; null for a change that was not applied, and must be sent alone.</returns>
    ValueTask<Outcome?[]> ChangeManyAsync(IReadOnlyList<(Key Key, Change Change)> all, Arrival arrival) =>
        new(new Outcome?[all.Count]);

    /// <summary>
    /// Records all retried changes of a batch in the retry log with one write, instead of one each (rule R104). This is
    /// only an optimization: a retry that is left out is recorded when it runs.
    /// </summary>
    ValueTask NoteRetriesAsync(IEnumerable<Change> changes, Arrival arrival, CancellationToken cancellationToken) =>
        default;

    /// <summary>The minimum time for which a tombstone and its operation ids are kept: timing.grace.</summary>
    TimeSpan Grace => TimeSpan.MaxValue;

    /// <summary>Access to the histories of keys; null if this store keeps none.</summary>
    IHistoryStore? Histories => null;

    /// <summary>Access to the state of restores; null if this store keeps none.</summary>
    IRestoreStore? Restores => null;

    /// <summary>Access to the receipts of commands; null if this store keeps none.</summary>
    ICommandStore? Commands => null;

    /// <summary>Access to snapshot listings; null if this store has none.</summary>
    ISnapshotListings? SnapshotListings => null;

    /// <summary>Runs a strictly serializable transaction.</summary>
    /// <returns>
    /// Committed without a value if the plan's last decision took effect. Committed with the stored result as its value
    /// if an earlier attempt took effect. TooLong if a limit is exceeded; otherwise the same failures as a change.
    /// </returns>
    ValueTask<Outcome> TransactAsync(TransactionPlan plan, Arrival arrival, CancellationToken cancellationToken);

    /// <summary>
    /// Reads the current clear epoch, to be passed to <see cref="ClearEpochAsync"/>, and returns it as the result's
    /// revision. Changes nothing.
    /// </summary>
    Task<Outcome> BeginClearAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Deletes the keys written up to the end of a clear epoch. Safe to retry at any node: later writes survive.
    /// </summary>
    ValueTask<Outcome> ClearEpochAsync(long epoch, CancellationToken cancellationToken);

    /// <summary>
    /// Returns an upper bound for all revisions issued before the call, including those of deleted keys, cleared keys
    /// and application keys.
    /// </summary>
    /// <returns>Null if it cannot be determined at present.</returns>
    ValueTask<long?> HighestRevisionAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Runs one step of raising the revision floor, the lower bound for new keys' revisions. After the last step, a key
    /// that has had no value since the first step begins above the floor. No value changes, and steps may be retried.
    /// </summary>
    /// <param name="prefix">The prefix of the stored keys that are affected; empty for all ordinary keys.</param>
    /// <param name="cursor">From the previous step; null for the first.</param>
    ValueTask<FloorStep> RaiseFloorAsync(
        long floor, string prefix, string? cursor, CancellationToken cancellationToken);

    /// <summary>Reads one page of a point-in-time snapshot of the store (rules R79 to R85).</summary>
    /// <param name="prefix">
    /// A prefix of stored keys; empty: all ordinary keys, and then those of all applications.
    /// </param>
    /// <param name="cursor">From the previous page; null to take a new snapshot now.</param>
    /// <param name="reader">The name of a non-admin caller, whose snapshots are limited; null for an admin.</param>
    ValueTask<SnapshotPage> ReadSnapshotAsync(
        string prefix, SnapshotCursor? cursor, int limit, CancellationToken cancellationToken,
        string? reader = null) =>
        new(new SnapshotPage.Failed("This store has no snapshots."));
}
