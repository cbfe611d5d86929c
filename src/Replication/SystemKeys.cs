using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Keys;
using OrleansKv.Replication.Listing;
using OrleansKv.Replication.Quorums;
using OrleansKv.Replication.Replicas;

namespace OrleansKv.Replication;

/// <summary>
/// Reads and writes the store's internal keys, such as the table of silos, which survive a clear (rule R50) and are
/// hidden from clients (rule R51). It uses no grains, so it works before the silo is up.
/// </summary>
/// <remarks>
/// Names are without the prefix of system keys. Every call ends within the timeout of an operation
/// (<see cref="ReplicationTiming.Operation"/>); a canceled change may still take effect.
/// </remarks>
internal sealed class SystemKeys : ISystemStore
{
    private readonly OperationClock _clock;
    private readonly PauseDetector _pauses;
    private readonly OperationIdAllocator _ids;
    private readonly Replica _replica;
    private readonly KeyOperations _keys;
    private readonly KeyLister _lister;

    internal SystemKeys(
        OperationClock clock, PauseDetector pauses, OperationIdAllocator ids, Replica replica, KeyOperations keys,
        KeyLister lister)
    {
        _clock = clock;
        _pauses = pauses;
        _ids = ids;
        _replica = replica;
        _keys = keys;
        _lister = lister;
    }

    /// <summary>Reads a system key.</summary>
    /// <returns>Found or Absent, both linearizable; Unavailable if no majority answered.</returns>
    public Task<ReadResult> GetAsync(string name, CancellationToken cancellationToken) =>
        _keys.GetAsync(KeyOf(name), _clock.Deadline).WaitAsync(cancellationToken);

    public async Task<ReadResult> SettleAsync(string name, CancellationToken cancellationToken)
    {
        // The process has just resumed from a pause, which this request may have spent in a socket (rule R163).
        if (_pauses.HasResumed) return new ReadResult.Unavailable(Refusals.Resumed.Reason);
        return await _keys.ReadByProposingAsync(KeyOf(name), _clock.Deadline).WaitAsync(cancellationToken);
    }

    /// <summary>Reads the local replica's value, without asking others: it may be old, or never be chosen.</summary>
    public Value? Peek(string name) => _replica.TryReadLocal(KeyOf(name))?.Value;

    /// <summary>Writes if the key still has this revision.</summary>
    /// <param name="revision">Null: only if the key does not exist.</param>
    /// <returns>Only Committed means that it was written. After Unknown it may have been, or may still be.</returns>
    public Task<Outcome> CompareAndSetAsync(
        string name, Value value, long? revision, CancellationToken cancellationToken)
    {
        var condition = revision is { } known ? Condition.At(known) : Condition.Absent;
        return ChangeAsync(name, Change.Set(_ids.Next(), value, condition), cancellationToken);
    }

    /// <summary>Writes, whatever the key holds.</summary>
    public Task<Outcome> SetAsync(string name, Value value, CancellationToken cancellationToken) =>
        ChangeAsync(name, Change.Set(_ids.Next(), value), cancellationToken);

    /// <summary>Deletes a system key.</summary>
    /// <param name="revision">Null: whatever the key holds.</param>
    /// <returns>ConditionFailed if the key has another revision, or does not exist.</returns>
    public Task<Outcome> DeleteAsync(string name, long? revision, CancellationToken cancellationToken) =>
        ChangeAsync(name, Change.Delete(_ids.Next(), revision), cancellationToken);

    /// <summary>All keys whose names begin with the prefix, in byte order, each read linearizably.</summary>
    /// <returns>Null if no majority answered.</returns>
    public async Task<IReadOnlyList<SystemEntry>?> ListAsync(string prefix, CancellationToken cancellationToken)
    {
        var found = new List<SystemEntry>();
        var query = new ListQuery(KeyOf(prefix).Text, null, Limits.PageKeys);
        while (true)
        {
            var page = await _lister.RunAsync(query, cancellationToken);
            if (page.Error is not null) return null;
            found.AddRange(page.Keys.Select(SystemEntry.Of));
            if (page.Cursor is not { } cursor) return found;
            query = query with { After = cursor };
        }
    }

    private Task<Outcome> ChangeAsync(string name, Change change, CancellationToken cancellationToken) =>
        _keys.ChangeAsync(KeyOf(name), change, _clock.Deadline).WaitAsync(cancellationToken);

    /// <exception cref="ArgumentException">The name is not valid, or in no range of system keys.</exception>
    private static Key KeyOf(string name) =>
        Key.TryCreateAny(Key.SystemPrefix + name, out var key, out _) && key.IsSystem
            ? key
            : throw new ArgumentException($"'{name}' is not the name of a system key.", nameof(name));
}

/// <summary>A system key with its value.</summary>
/// <param name="Name">Without the prefix of system keys.</param>
internal sealed record SystemEntry(string Name, Value Value, long Revision)
{
    internal static SystemEntry Of(ListedKey listed) =>
        new(listed.Key.Text[Key.SystemPrefix.Length..], listed.Entry.Value, listed.Entry.Revision);
}
