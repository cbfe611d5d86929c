using System.Collections.Concurrent;

namespace OrleansKv.Engine;

/// <summary>
/// Carries out edits that depend on the current value of one key. Those that wait at this node share one draft, so a
/// collection is parsed once for all of them. The draft is stored by one compare-and-set; if that loses,
/// by a transaction, whose lock is fair. Only an attempt that was definitely not applied is retried.
/// </summary>
/// <remarks>Nothing is canceled when a client leaves: every call of the store ends by its own deadline.</remarks>
public sealed class KeyEditor(StoreEngine engine)
{
    /// <summary>Transactions of one key with a history at a time: a group that commits, and the next.</summary>
    private const int SideBySide = 2 * Limits.BatchChanges;

    /// <summary>After this time no further edit is applied to a draft: others may be waiting for its lock.</summary>
    private static readonly TimeSpan DraftTime = TimeSpan.FromMilliseconds(50);

    private static readonly HashSet<int> OnlyKey = [0];

    private static readonly WriteResult Unaltered = new WriteResult.Committed(0, false);

    private static readonly WriteResult Starved =
        new WriteResult.NotApplied("Other changes of the key kept coming first.");

    private static readonly WriteResult BesideUnknown =
        new WriteResult.NotApplied("The outcome of another command on the key is unknown.");

    /// <summary>The waiting edits, by the stored key.</summary>
    private readonly Lanes<Key, Edit> _lanes = new((edits, _) => edits.Count < EngineLimits.EditsTogether);

    /// <param name="apply">May be called several times, each time with a newer draft. It must not throw.</param>
    /// <param name="mayWrite">False: it only looks at the draft, which takes one read.</param>
    /// <param name="isSlow">Its transaction must not hold the keys of others.</param>
    /// <returns>Committed if what its last call saw and did is true, also if there was nothing to store.</returns>
    public ValueTask<Result<WriteResult>> EditAsync(
        Caller caller, Key key, Action<KeyDraft> apply, bool mayWrite = true, bool isSlow = false)
    {
        if (!mayWrite) return CompareAndSetAsync(engine, caller, key, apply);
        if ((caller.Lacks(Role.Write, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return new(refusal);
        var edit = new Edit(caller, apply, engine.Time.GetTimestamp()) { IsSlow = isSlow };
        var stored = StoreEngine.Stored(caller, key);
        if (_lanes.Add(stored, edit))
            _ = _lanes.RunAsync(stored, new BusyKey(engine, key, () => _lanes.TakeWaiting(stored)).RunAsync);
        return new(edit.Task);
    }

    private static async ValueTask<Result<WriteResult>> CompareAndSetAsync(
        StoreEngine engine, Caller caller, Key key, Action<KeyDraft> apply)
    {
        var read = await engine.GetAsync(caller, key, Consistency.Linearizable, CancellationToken.None);
        if (read.Refusal is { } noRead) return noRead;
        if (read.Value is ReadResult.Unavailable(var reason)) return new WriteResult.NotApplied(reason);
        var draft = new KeyDraft(engine, caller, read.Value as ReadResult.Found);
        apply(draft);
        var change = draft.ToChange();
        return change.Refusal is { } tooLong ? tooLong
            : change.Value is null ? Unaltered
            : await engine.ChangeAsync(caller, key, change.Value, CancellationToken.None);
    }

    /// <summary>A key for as long as edits wait for it. They run as the first caller: each may write the key.</summary>
    /// <param name="takeWaiting">Takes the edits that have arrived meanwhile.</param>
    private sealed class BusyKey(StoreEngine engine, Key key, Func<Edit[]> takeWaiting)
    {
        /// <summary>The edits of the attempt in progress.</summary>
        private List<Edit> _attempt = [];

        /// <summary>Other edits run beside these, so a compare-and-set would lose.</summary>
        private bool IsContended { get; init; }

        public async Task RunAsync(List<Edit> edits)
        {
            var together = EngineLimits.EditsTogether;
            var mayLock = true;
            var hasLost = IsContended;
            while ((_attempt = [.. edits.Where(IsWaiting).Take(together)]) is [{ Caller: var caller }, ..])
            {
                if (_attempt.Count > 1 && engine.MayKeepHistory(caller, key))
                {
                    await RunEachAsync(new(_attempt), mayLock ? SideBySide : 1);
                    continue;
                }
                var locks = hasLost && mayLock;
                var ended = await (locks ? LockAsync(caller) : CompareAndSetAsync(engine, caller, key, Apply));
                if (ended.Value is WriteResult.ConditionFailed)
                {
                    if (!hasLost) edits.AddRange(takeWaiting());
                    hasLost = true;
                }
                // A full disk takes a delete but no lock, and a transaction has limits of its own.
                else if (locks && ended.Value is WriteResult.InsufficientStorage or WriteResult.TooLong)
                    mayLock = false;
                // Only those that do not fit may fail.
                else if (ended.Refusal is Refusal.CollectionTooLong && _attempt.Count > 1) together = 1;
                else
                    foreach (var edit in _attempt)
                        edit.SetResult(ended.Value is WriteResult.Unknown && !edit.HasAltered ? BesideUnknown : ended);
            }
        }

        private bool IsWaiting(Edit edit)
        {
            if (engine.Time.GetElapsedTime(edit.Since) > EngineLimits.EditTimeout) edit.TrySetResult(Starved);
            return !edit.Task.IsCompleted;
        }

        /// <summary>
        /// Edits that share a draft make one revision, but a history must have the value of each. So each is a
        /// transaction, and the node commits them in groups (rule R112).
        /// </summary>
        private Task RunEachAsync(ConcurrentQueue<Edit> edits, int atOnce) =>
            Task.WhenAll(Enumerable.Range(0, atOnce).Select(async _ =>
            {
                var single = new BusyKey(engine, key, () => []) { IsContended = true };
                while (edits.TryDequeue(out var edit)) await single.RunAsync([edit]);
            }));

        private ValueTask<Result<WriteResult>> LockAsync(Caller caller) =>
            engine.EditTogetherAsync(caller, [key], OnlyKey, (drafts, _) =>
            {
                Apply(drafts[0]);
                return new(true);
            }, _attempt.Exists(edit => edit.IsSlow) ? Sharing.Alone : Sharing.Usual);

        private void Apply(KeyDraft draft)
        {
            _attempt[0].Apply(draft); // it parses the collection, which a second attempt would only repeat
            var (began, applied) = (engine.Time.GetTimestamp(), 1);
            while (applied < _attempt.Count && engine.Time.GetElapsedTime(began) < DraftTime)
                _attempt[applied++].Apply(draft);
            _attempt.RemoveRange(applied, _attempt.Count - applied);
        }
    }

    private sealed class Edit(Caller caller, Action<KeyDraft> apply, long since)
        : TaskCompletionSource<Result<WriteResult>>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
    {
        public Caller Caller => caller;

        public long Since => since;

        public bool IsSlow { get; init; }

        public bool HasAltered { get; private set; }

        public void Apply(KeyDraft draft)
        {
            var before = draft.Edits;
            apply(draft);
            HasAltered = draft.Edits != before;
        }
    }
}
