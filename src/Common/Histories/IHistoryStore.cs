namespace OrleansKv;

/// <summary>
/// One node's access to the histories of keys and their policies. The keys of applications include their prefix.
/// </summary>
/// <remarks>A result of null means that no majority answered in time.</remarks>
internal interface IHistoryStore
{
    /// <summary>Reads the history of a key, linearizably.</summary>
    Task<KeyHistory?> ReadAsync(Key key, CancellationToken cancellationToken);

    /// <summary>
    /// Lists one page of the keys that have a value or a history, in ascending order. Each is read linearizably.
    /// </summary>
    Task<HistoryPage?> ListAsync(ListQuery query, CancellationToken cancellationToken);

    /// <summary>Removes all revisions before the current one.</summary>
    /// <returns>Whether the key had any.</returns>
    Task<bool?> PurgeAsync(Key key, CancellationToken cancellationToken);

    /// <summary>Finds the voters whose replicas may still hold revisions that were purged from these keys.</summary>
    /// <param name="keys">At most <see cref="Limits.PageKeys"/>.</param>
    Task<IReadOnlyList<NodeId>> FindStaleReplicasAsync(IReadOnlyList<Key> keys) =>
        Task.FromResult<IReadOnlyList<NodeId>>([]);

    /// <summary>
    /// Whether a history policy may cover the key, judged without asking a peer. False guarantees that no acknowledged
    /// policy does.
    /// </summary>
    bool MayCover(Key key) => true;

    Task<PolicyTable?> ReadPoliciesAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Changes the history policies, and waits until the new ones are sure to apply to every later write.
    /// </summary>
    /// <param name="edit">May be called again with newer policies. Returns null if there would be too many.</param>
    /// <param name="claim">
    /// Called before each write that changes the policies, with the version that it replaces. A result ends the edit.
    /// </param>
    /// <returns>Committed, also if nothing had to be changed; TooLong, NotApplied or Unknown.</returns>
    Task<Outcome> EditPoliciesAsync(
        Func<PolicyTable, PolicyTable?> edit, CancellationToken cancellationToken,
        Func<long, Task<Outcome?>>? claim = null);
}
