namespace OrleansKv;

/// <summary>
/// Stores the receipts of commands such as a clear (rule R183). They are system keys, so they survive a clear, and a
/// full disk accepts them. Every call ends within the timeout of an operation.
/// </summary>
internal interface ICommandStore
{
    /// <returns>Found or Absent, both linearizable; Unavailable if no majority answered.</returns>
    Task<ReadResult> GetAsync(OperationId command);

    /// <summary>Writes a receipt, which expires by itself, if it still has the given revision.</summary>
    /// <param name="receipt">Null deletes it.</param>
    /// <param name="revision">Null: only if there is no receipt.</param>
    Task<Outcome> CompareAndSetAsync(OperationId command, Value? receipt, long? revision);
}
