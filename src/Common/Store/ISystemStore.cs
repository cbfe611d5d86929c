namespace OrleansKv;

/// <summary>
/// Reads and writes system keys, which hold the store's own settings. No client sees them, and a clear leaves them
/// alone.
/// </summary>
internal interface ISystemStore
{
    /// <returns>Found or Absent, both linearizable; Unavailable if no majority answered.</returns>
    Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken);

    /// <summary>
    /// Reads a system key, and makes sure that no earlier write with an unknown outcome takes effect afterward.
    /// </summary>
    /// <inheritdoc cref="GetAsync" path="/returns"/>
    Task<ReadResult> SettleAsync(string name, CancellationToken cancellationToken);

    /// <summary>Writes a system key if it still has the given revision.</summary>
    /// <param name="revision">Null: only if the key does not exist.</param>
    Task<Outcome> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken);
}
