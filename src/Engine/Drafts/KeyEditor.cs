namespace OrleansKv.Engine;

/// <summary>
/// Carries out edits that depend on the current value: a read, then a compare-and-set on the revision. Only a failed
/// condition leads to another attempt, so no edit is applied twice.
/// </summary>
/// <remarks>
/// The edits of this node on one key wait in a lane, in the order of their arrival, and share one read and one
/// compare-and-set. So only nodes compete, and the nearest to the key's owner would always win. That is why a node that
/// wins in a row pauses now and then, while a node that loses tries again immediately. Nothing is canceled when a
/// client leaves: every call of the store ends by its own deadline.
/// </remarks>
public sealed class KeyEditor(StoreEngine engine)
{
    /// <summary>Wins in a row before a pause. A winner cannot see whether others lose.</summary>
    private const int Streak = 8;

    /// <summary>The longest pause, and the longest that a plain write waits for a lane.</summary>
    private static readonly TimeSpan LongestCourtesy = TimeSpan.FromMilliseconds(100);

    private static readonly WriteResult Unaltered = new WriteResult.Committed(0, false);

    private static readonly WriteResult Starved =
        new WriteResult.NotApplied("Other changes of the key kept coming first.");

    private static readonly WriteResult BesideUnknown =
        new WriteResult.NotApplied("The outcome of another command on the key is unknown.");

    private readonly TimeProvider _time = engine.Time;
    private readonly Lock _gate = new();

    /// <summary>By the stored key.</summary>
    private readonly Dictionary<Key, Lane> _lanes = [];

    /// <summary>The last wins, by the hash of the key. One that is overwritten only costs a pause.</summary>
    private readonly Win?[] _wins = new Win?[1024];

    /// <param name="apply">May be called several times, each time with a newer draft. It must not throw.</param>
    /// <param name="attempts">After so many lost ones it ends as not applied.</param>
    /// <returns>Committed if what its last call saw and did is true, also if there was nothing to store.</returns>
    public ValueTask<Result<WriteResult>> EditAsync(
        Caller caller, Key key, Action<KeyDraft> apply, int attempts = int.MaxValue)
    {
        if ((caller.Lacks(Role.Write, key.Text) ?? engine.RefusalOf(caller, key, mustExist: true)) is { } refusal)
            return new(refusal);
        var (edit, stored) = (new Edit(caller, apply, _time.GetTimestamp(), attempts), StoreEngine.Stored(caller, key));
        Lane? started = null;
        lock (_gate)
        {
            if (!_lanes.TryGetValue(stored, out var lane)) _lanes[stored] = lane = started = new();
            lane.Waiting.Enqueue(edit);
        }
        if (started is not null) _ = RunAsync(key, stored, started);
        return new(edit.Task);
    }

    /// <summary>
    /// Makes a change that needs no read. It lets a compare-and-set in progress go first: among a stream of plain
    /// writes that would never succeed.
    /// </summary>
    /// <param name="key">From <see cref="StoreEngine.KeyOf"/>.</param>
    public ValueTask<Result<WriteResult>> WriteAsync(Caller caller, Key key, Change change)
    {
        Task? round;
        lock (_gate) round = _lanes.GetValueOrDefault(StoreEngine.Stored(caller, key))?.Round;
        return round is null
            ? engine.ChangeAsync(caller, key, change, CancellationToken.None)
            : WriteAfterAsync(round, caller, key, change);
    }

    private async ValueTask<Result<WriteResult>> WriteAfterAsync(Task round, Caller caller, Key key, Change change)
    {
        await round.WaitAsync(LongestCourtesy, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await engine.ChangeAsync(caller, key, change, CancellationToken.None);
    }

    private async Task RunAsync(Key key, Key stored, Lane lane)
    {
        while (true)
        {
            if (LastWin(key) is { } win && win.Pause - _time.GetElapsedTime(win.At) is { Ticks: > 0 } pause)
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds)), _time);
            var edits = new List<Edit>();
            var round = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_gate)
            {
                while (edits.Count < EngineLimits.EditsTogether && lane.Waiting.TryDequeue(out var edit))
                    edits.Add(edit);
                lane.Round = round.Task; // before its read, or a plain write would not wait for it
            }
            await RoundAsync(key, edits);
            round.SetResult();
            lock (_gate)
                if (lane.Waiting.Count == 0 && _lanes.Remove(stored))
                    return;
        }
    }

    /// <summary>Ends every one of the edits.</summary>
    private async Task RoundAsync(Key key, List<Edit> edits)
    {
        try
        {
            for (var hasLost = false; ; hasLost = true)
            {
                edits.RemoveAll(EndIfLate);
                if (edits.Count == 0) return;
                var ended = await TryAsync(key, edits, hasLost);
                if (ended.Value is WriteResult.ConditionFailed) continue;
                if (ended.Refusal is Refusal.CollectionTooLong && edits.Count > 1)
                    foreach (var edit in edits) await RoundAsync(key, [edit]); // only those that do not fit may fail
                else
                    foreach (var edit in edits)
                        edit.SetResult(ended.Value is WriteResult.Unknown && !edit.HasAltered ? BesideUnknown : ended);
                return;
            }
        }
        catch (Exception e)
        {
            foreach (var edit in edits) edit.TrySetException(e);
        }
    }

    /// <summary>One read and one compare-and-set, as the first caller: each of them may write the key.</summary>
    private async ValueTask<Result<WriteResult>> TryAsync(Key key, List<Edit> edits, bool hasLost)
    {
        var (caller, began) = (edits[0].Caller, _time.GetTimestamp());
        var read = await engine.GetAsync(caller, key, Consistency.Linearizable, CancellationToken.None);
        if (read.Refusal is { } noRead) return noRead;
        if (read.Value is ReadResult.Unavailable(var reason)) return new WriteResult.NotApplied(reason);
        var draft = new KeyDraft(engine, caller, read.Value as ReadResult.Found);
        foreach (var edit in edits) edit.Apply(draft);
        var change = draft.ToChange();
        if (change.Refusal is { } tooLong) return tooLong;
        if (change.Value is null) return Unaltered;
        var written = await engine.ChangeAsync(caller, key, change.Value, CancellationToken.None);
        if (written.Value is WriteResult.Committed) NoteWin(key, began, hasLost);
        return written;
    }

    private bool EndIfLate(Edit edit) =>
        (edit.AttemptsLeft == 0 || _time.GetElapsedTime(edit.Since) > EngineLimits.EditTimeout)
        && edit.TrySetResult(Starved);

    private Win? LastWin(Key key) => _wins[SlotOf(key)] is { } win && win.Key == key ? win : null;

    /// <summary>A pause is as long as two attempts: one of a loser is under way, and its next one must fit.</summary>
    private void NoteWin(Key key, long began, bool hasLost)
    {
        var now = _time.GetTimestamp();
        var twice = TimeSpan.FromTicks(Math.Min(2 * _time.GetElapsedTime(began, now).Ticks, LongestCourtesy.Ticks));
        var inRow = LastWin(key) is { } last && _time.GetElapsedTime(last.At, began) <= twice ? last.InRow + 1 : 1;
        _wins[SlotOf(key)] = hasLost || inRow >= Streak ? new(key, now, 0, twice) : new(key, now, inRow, default);
    }

    private int SlotOf(Key key) => key.GetHashCode() & (_wins.Length - 1);

    private sealed record Win(Key Key, long At, int InRow, TimeSpan Pause);

    private sealed class Lane
    {
        /// <summary>Guarded by the lock.</summary>
        public Queue<Edit> Waiting { get; } = new();

        public Task? Round { get; set; }
    }

    private sealed class Edit(Caller caller, Action<KeyDraft> apply, long since, int attempts)
        : TaskCompletionSource<Result<WriteResult>>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Caller Caller => caller;

        public long Since => since;

        public int AttemptsLeft { get; private set; } = attempts;

        public bool HasAltered { get; private set; }

        public void Apply(KeyDraft draft)
        {
            AttemptsLeft--;
            var before = draft.Edits;
            apply(draft);
            HasAltered = draft.Edits != before;
        }
    }
}
