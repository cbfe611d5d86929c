using OrleansKv.Replication.Clocks;

namespace OrleansKv.Replication.Retries;

/// <summary>
/// Keeps the receipts of commands in cluster metadata keys. It writes through their owners, so that a node without a
/// vote can run a command too.
/// </summary>
internal sealed class CommandStore(
    OperationClock clock, OperationIdAllocator ids, Func<Key, Deadline, Task<ReadResult>> read,
    ChangeRoute dispatch) : ICommandStore
{
    /// <summary>How long a receipt lasts: twice as long as the network is assumed to delay a request.</summary>
    private static readonly TimeSpan Life = TimeSpan.FromMinutes(10);

    public Task<ReadResult> GetAsync(OperationId command) => read(KeyOf(command), clock.Deadline);

    public Task<Outcome> CompareAndSetAsync(OperationId command, Value? receipt, long? revision)
    {
        var condition = revision is { } known ? Condition.At(known) : Condition.Absent;
        var change = new Change(ids.Next(), receipt, condition)
        {
            TimeToLive = receipt is null ? TimeSpan.Zero : Life,
            Options = ChangeOptions.Bulk,
        };
        return dispatch(KeyOf(command), change, clock.Deadline);
    }

    private static Key KeyOf(OperationId command) =>
        Key.TryCreateAny($"_/membership/.commands/{command}", out var key, out _)
            ? key
            : throw new InvalidOperationException($"The id {command} makes no key.");
}
