using OrleansKv.Consensus;

namespace OrleansKv.Engine;

/// <summary>
/// The keys of a transaction while it is decided: as it found them, and what its changes make of them.
/// </summary>
/// <param name="now">From when a time to live counts.</param>
internal sealed class KeyStates(IReadOnlyList<KeyState> found, UnixTime now)
{
    private readonly KeyState[] _current = [.. found];

    /// <summary>The indexes of the keys whose values were taken; null: none.</summary>
    private HashSet<int>? _taken;

    public KeyState this[int index] => _current[index];

    /// <summary>However often a key was changed, it takes one revision.</summary>
    public List<KeyUpdate> Updates =>
    [
        .. _current.Index().Where(key => !ReferenceEquals(key.Item, found[key.Index]))
            .Select(key => new KeyUpdate(key.Index, key.Item.Value, key.Item.Expiry)
            {
                IsTaken = _taken?.Contains(key.Index) is true,
            }),
    ];

    /// <summary>By the rules that a proposer has for the change.</summary>
    public WriteResult Apply(int index, Change change)
    {
        var before = _current[index];
        var entry = new Entry(0, before.Revision, before.Value, before.Expiry.Milliseconds, 0, []);
        // The transaction is then refused, so the revision of its own earlier change will never exist.
        if (!change.Condition.Holds(entry))
            return new WriteResult.ConditionFailed(found[index].Value is null ? null : found[index].Revision);
        var update = ChangeRules.Apply(change.ExpiringFrom(now), entry);
        if (update.Refusal is { } refusal) return refusal;
        if (change.HistoryLoss == HistoryCut.Taken) (_taken ??= []).Add(index);
        var revision = found[index].Revision + 1;
        _current[index] = before with { Value = update.Value, Revision = revision, Expiry = update.Expiry };
        return new WriteResult.Committed(revision, entry.IsTombstone, update.Number) { Value = update.Returned };
    }
}
