namespace OrleansKv;

/// <summary>Where the store keeps its own settings: keys that no client sees and no clear touches.</summary>
public interface ISystemStore
{
    /// <returns>Found or Absent, both linearizable; Unavailable if no majority answered.</returns>
    Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken);

    /// <summary>Writes if the key still has this revision.</summary>
    /// <param name="revision">Null: only if the key does not exist.</param>
    Task<WriteResult> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken);
}
