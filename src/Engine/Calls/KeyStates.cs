using OrleansKv.Consensus;

namespace OrleansKv.Engine;

/// <summary>
/// The working state of a transaction's keys: as they were read, and with its changes applied so far.
/// </summary>
/// <param name="now">The time from which a time to live is counted.</param>
internal sealed class KeyStates(IReadOnlyList<KeyState> found, UnixTime now)
{
    private readonly KeyState[] _current = [.. found];

    public KeyState this[int index] => _current[index];

    /// <summary>
    /// The writes to commit: one for each changed key, which gets one revision however often it was changed.
    /// </summary>
    public List<KeyUpdate> Updates =>
    [
        .. _current.Index().Where(key => !ReferenceEquals(key.Item, found[key.Index]))
            .Select(key => new KeyUpdate(key.Index, key.Item.Value, key.Item.Expiry)),
    ];

    /// <summary>Applies a change to the working state, by the same rules as outside a transaction.</summary>
    public Outcome Apply(int index, Change change)
    {
        var before = _current[index];
        var entry = new Entry(0, before.Revision, before.Value, before.Expiry.Milliseconds, 0, []);
        // Report the revision that was read. The whole transaction fails, so any revision that its earlier steps gave
        // this key will never exist.
        if (!change.Condition.Holds(entry))
            return new Outcome.ConditionFailed(found[index].Value is null ? null : found[index].Revision);
        var update = ChangeRules.Apply(change.ExpiringFrom(now), entry);
        if (update.Refusal is { } refusal) return refusal;
        var revision = found[index].Revision + 1;
        _current[index] = before with { Value = update.Value, Revision = revision, Expiry = update.Expiry };
        return new Outcome.Committed(revision, entry.IsTombstone, update.Number) { Value = update.Returned };
    }
}
