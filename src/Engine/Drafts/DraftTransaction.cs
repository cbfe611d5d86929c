namespace OrleansKv.Engine;

/// <summary>Edits of several keys that take effect together, or not at all.</summary>
public static class DraftTransaction
{
    /// <param name="keys">Distinct.</param>
    /// <param name="mayWrite">The indexes of those whose drafts may be altered. None: nothing is locked.</param>
    /// <param name="apply">
    /// Gets a draft and the version of each key, and returns whether the drafts are to be stored. It may be called
    /// several times, each time with newer drafts. Others wait for it: after a second they abort it.
    /// </param>
    /// <param name="givesWay">See <see cref="TransactionPlan.GivesWay"/>.</param>
    /// <returns>
    /// Committed if what its last call saw and did is true, also if there was nothing to store. TooLong if it reads or
    /// writes too much.
    /// </returns>
    public static async ValueTask<Result<WriteResult>> EditTogetherAsync(
        this StoreEngine engine, Caller caller, IReadOnlyList<Key> keys, IReadOnlySet<int> mayWrite,
        Func<IReadOnlyList<KeyDraft>, IReadOnlyList<KeyVersion>, ValueTask<bool>> apply, bool givesWay = false)
    {
        Refusal? refusal = null;
        var plan = new TransactionPlan(keys, mayWrite, DecideAsync) { GivesWay = givesWay };
        var ended = await engine.TransactAsync(caller, plan, CancellationToken.None);
        return ended.Value is WriteResult.Committed && refusal is not null ? refusal : ended;

        async ValueTask<TransactionDecision> DecideAsync(IReadOnlyList<KeyState> found, UnixTime now)
        {
            refusal = null;
            var drafts = found.Select(key => new KeyDraft(engine, caller, key.Found)).ToArray();
            if (!await apply(drafts, [.. found.Select(key => key.Version)])) return TransactionDecision.None;
            var states = new KeyStates(found, now);
            foreach (var (i, draft) in drafts.Index())
            {
                var change = draft.ToChange();
                refusal =
                    change.Refusal ?? (change.Value is null ? null : engine.RefusalOf(caller, keys[i], change.Value));
                if (refusal is not null) return TransactionDecision.None;
                if (change.Value is not null) states.Apply(i, change.Value);
            }
            return new(states.Updates);
        }
    }
}
