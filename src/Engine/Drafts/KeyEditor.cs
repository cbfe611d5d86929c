using System.Collections.Concurrent;

namespace OrleansKv.Engine;

/// <summary>
/// Runs read-modify-write edits of one key. Edits that wait at this node are applied to one working copy, so a
/// collection is parsed once for all of them. The copy is stored by compare-and-set or, after a conflict, by a
/// transaction, whose lock is fair. Only an attempt that was definitely not applied is retried.
/// </summary>
/// <remarks>Nothing is canceled when a client leaves: every call of the store ends by its own deadline.</remarks>
internal sealed class KeyEditor(StoreEngine engine)
{
    /// <summary>
    /// The maximum number of concurrent transactions on a key that keeps a history: enough to fill the group commit in
    /// progress and the next one.
    /// </summary>
    private const int MaxConcurrent = 2 * Limits.BatchChanges;

    /// <summary>
    /// How long one attempt keeps applying further edits. It is short, because others may be waiting for the key's
    /// lock.
    /// </summary>
    private static readonly TimeSpan DraftTime = TimeSpan.FromMilliseconds(50);

    private static readonly HashSet<int> OnlyKey = [0];

    private static readonly Outcome Unaltered = new Outcome.Committed(0, false);

    private static readonly Outcome Starved =
        new Outcome.NotApplied("Too many concurrent changes of this key.");

    private static readonly Outcome GroupedWithUnknown =
        new Outcome.NotApplied("This command was batched with a write to the same key whose outcome is unknown.");

    /// <summary>The waiting edits, by the stored key.</summary>
    private readonly Lanes<Key, Edit> _lanes = new((edits, _) => edits.Count < EngineLimits.EditsTogether);

    /// <summary>Reads a key, applies an edit to a working copy, and stores the result atomically.</summary>
    /// <param name="apply">
    /// The edit. It may be called again with a newer copy. It must not throw, except for letting the copy abort it.
    /// </param>
    /// <param name="mayWrite">False if the callback only inspects the key, which then costs a single read.</param>
    /// <param name="isSlow">
    /// True if the edit may take long. Its transaction is then not grouped with others, whose keys it would keep
    /// locked.
    /// </param>
    /// <returns>
    /// Committed if the read and edits of the last callback took effect atomically, even if there was nothing to store.
    /// </returns>
    public ValueTask<Result<Outcome>> EditAsync(
        Caller caller, Key key, Action<KeyDraft> apply, bool mayWrite = true, bool isSlow = false)
    {
        if (!mayWrite) return CompareAndSetAsync(engine, caller, key, apply);
        if ((caller.Lacks(Role.Write, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return new(refusal);
        var edit = new Edit(caller, apply, engine.Time.GetTimestamp()) { IsSlow = isSlow };
        var stored = StoreEngine.Stored(caller, key);
        if (_lanes.Add(stored, edit))
            _ = _lanes.RunAsync(stored, new EditRunner(engine, key, () => _lanes.TakeWaiting(stored)).RunAsync);
        return new(edit.Task);
    }

    private static async ValueTask<Result<Outcome>> CompareAndSetAsync(
        StoreEngine engine, Caller caller, Key key, Action<KeyDraft> apply)
    {
        using var memory = new DraftMemory(engine);
        while (true)
        {
            var read = await engine.GetAsync(caller, key, Consistency.Linearizable, CancellationToken.None);
            if (read.Refusal is { } noRead) return noRead;
            if (read.Value is ReadResult.Unavailable(var reason)) return new Outcome.NotApplied(reason);
            var change = ChangeOf(new(engine, caller, read.Value as ReadResult.Found) { Memory = memory }, apply);
            if (change.Refusal is null && change.Value is null) return Unaltered;
            if (change.Refusal is null) return await engine.ChangeAsync(caller, key, change.Value!, default);
            if (!memory.IsRefused) return change.Refusal;
            if (!await memory.WaitForMoreAsync()) return new Refusal.Overloaded();
        }
    }

    /// <summary>Applies an edit, and keeps only the memory of the change that stores it.</summary>
    private static Result<Change?> ChangeOf(KeyDraft draft, Action<KeyDraft> apply)
    {
        try
        {
            draft.Memory!.Begin();
            apply(draft);
            var change = draft.ToChange();
            draft.Memory.Keep(change.Value?.Value?.Bytes.Length ?? 0);
            return change;
        }
        catch (NoDraftMemoryException)
        {
            return new Refusal.Overloaded();
        }
        finally
        {
            draft.Discard();
        }
    }

    /// <summary>
    /// Runs the queued edits of one key. Each attempt uses the identity of its first caller, which is safe because all
    /// of them may write the key.
    /// </summary>
    /// <param name="takeWaiting">Takes the edits that have arrived meanwhile.</param>
    private sealed class EditRunner(StoreEngine engine, Key key, Func<Edit[]> takeWaiting)
    {
        /// <summary>The edits of the attempt in progress.</summary>
        private List<Edit> _attempt = [];

        /// <summary>
        /// Whether other edits of the key run concurrently, so that a compare-and-set would fail and is skipped.
        /// </summary>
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
                    await RunEachAsync(new(_attempt), mayLock ? MaxConcurrent : 1);
                    continue;
                }
                var locks = hasLost && mayLock;
                var ended = await (locks ? LockAsync(caller) : CompareAndSetAsync(engine, caller, key, Apply));
                if (ended.Value is Outcome.ConditionFailed)
                {
                    if (!hasLost) edits.AddRange(takeWaiting());
                    hasLost = true;
                }
                // Fall back to compare-and-set: a full disk accepts a delete but no lock, and a transaction has size
                // limits of its own.
                else if (locks && ended.Value is Outcome.InsufficientStorage or Outcome.TooLong)
                    mayLock = false;
                // Retry the edits one by one, so that only those that exceed the size limit fail.
                else if (ended.Refusal is Refusal.CollectionTooLong && _attempt.Count > 1) together = 1;
                else
                    foreach (var edit in _attempt)
                        edit.SetResult(
                            ended.Value is Outcome.Unknown && !edit.HasAltered ? GroupedWithUnknown : ended);
            }
        }

        private bool IsWaiting(Edit edit)
        {
            if (engine.Time.GetElapsedTime(edit.Since) > EngineLimits.EditTimeout) edit.TrySetResult(Starved);
            return !edit.Task.IsCompleted;
        }

        /// <summary>
        /// Runs each edit as its own transaction. Combined edits would make a single revision, but a history must
        /// record the value of each. The node still commits the transactions in groups (rule R112).
        /// </summary>
        private Task RunEachAsync(ConcurrentQueue<Edit> edits, int atOnce) =>
            Task.WhenAll(Enumerable.Range(0, atOnce).Select(async _ =>
            {
                var single = new EditRunner(engine, key, () => []) { IsContended = true };
                while (edits.TryDequeue(out var edit)) await single.RunAsync([edit]);
            }));

        private ValueTask<Result<Outcome>> LockAsync(Caller caller) =>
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
        : TaskCompletionSource<Result<Outcome>>(TaskCreationOptions.RunContinuationsAsynchronously), IWaiter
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
