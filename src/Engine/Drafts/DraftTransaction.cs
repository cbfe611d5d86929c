namespace OrleansKv.Engine;

/// <summary>Runs read-modify-write edits of several keys as one transaction: all take effect, or none.</summary>
internal static class DraftTransaction
{
    /// <summary>
    /// The memory limit for the working copies of one transaction's keys. It exceeds the write limit, because values
    /// may grow and shrink again. Without it, a few short commands on each of a thousand keys could take a gigabyte.
    /// </summary>
    private const long MaxDraftBytes = 8L * Limits.TransactionBytes;

    /// <summary>Edits working copies of several keys, and stores them in one transaction.</summary>
    /// <param name="keys">The keys, without duplicates.</param>
    /// <param name="mayWrite">The indexes of the keys that may be modified. If empty, nothing is locked.</param>
    /// <param name="apply">
    /// Receives the working copy and version of each key, and returns whether to store the copies. It may be called
    /// again with newer copies. It must be quick: operations that wait for the keys abort the transaction after a
    /// second.
    /// </param>
    /// <param name="limitsItsAnswer">See <see cref="TransactionPlan.LimitsItsAnswer"/>.</param>
    /// <returns>
    /// Committed if the reads and edits of the last callback took effect atomically, even if there was nothing to
    /// store. TooLong if the transaction reads or writes too much.
    /// </returns>
    public static async ValueTask<Result<Outcome>> EditTogetherAsync(
        this StoreEngine engine, Caller caller, IReadOnlyList<Key> keys, IReadOnlySet<int> mayWrite,
        Func<IReadOnlyList<KeyDraft>, IReadOnlyList<KeyVersion>, ValueTask<bool>> apply,
        Sharing sharing = Sharing.Usual, bool limitsItsAnswer = false)
    {
        Result<Outcome>? failure = null;
        using var memory = new DraftMemory(engine);
        var plan = new TransactionPlan(keys, mayWrite, DecideAsync)
        {
            Sharing = sharing,
            LimitsItsAnswer = limitsItsAnswer,
        };
        while (true)
        {
            var ended = await engine.TransactAsync(caller, plan, CancellationToken.None);
            if (ended.Value is not Outcome.Committed) return ended;
            if (!memory.IsRefused || !await memory.WaitForMoreAsync()) return failure ?? ended;
        }

        async ValueTask<TransactionDecision> DecideAsync(IReadOnlyList<KeyState> found, UnixTime now)
        {
            failure = null;
            var (states, bytes) = (new KeyStates(found, now), 0L);
            KeyDraft[] drafts =
                [.. found.Select(key => new KeyDraft(engine, caller, key.Found) { Grows = Count, Memory = memory })];
            memory.Begin();
            try
            {
                if (await apply(drafts, [.. found.Select(key => key.Version)])) failure = Store(drafts, states);
            }
            catch (DraftsTooLargeException)
            {
                failure = TransactionPlan.TooMuchWritten;
            }
            catch (NoDraftMemoryException)
            {
                failure = new Refusal.Overloaded();
            }
            foreach (var draft in drafts) draft.Discard();
            if (failure is null) return new(states.Updates);
            memory.Keep(0);
            return TransactionDecision.None;

            void Count(long more)
            {
                if ((bytes += more) > MaxDraftBytes) throw new DraftsTooLargeException();
            }
        }

        Result<Outcome>? Store(KeyDraft[] drafts, KeyStates states)
        {
            var bytes = 0L;
            foreach (var (i, draft) in drafts.Index())
            {
                var change = draft.ToChange();
                if (change.Refusal is { } tooLong) return tooLong;
                if (change.Value is null) continue;
                if (engine.RefusalOf(caller, keys[i], change.Value) is { } refusal) return refusal;
                if ((bytes += change.Value.Value?.Bytes.Length ?? 0) > Limits.TransactionBytes)
                    return TransactionPlan.TooMuchWritten;
                states.Apply(i, change.Value);
            }
            memory.Keep(bytes);
            return default;
        }
    }

    private sealed class DraftsTooLargeException : Exception;
}
