using OrleansKv.Redis.Wire;

namespace OrleansKv.Redis.Keys;

/// <summary>
/// Carries out commands that depend on the current value: a read, then a compare-and-set on the revision. Only a failed
/// condition leads to another attempt, so no command is applied twice.
/// </summary>
/// <remarks>
/// The commands of this node on one key wait in a lane, in the order of their arrival, and share one read and one
/// compare-and-set. So only nodes compete, and the nearest to the key's owner would always win. That is why a node that
/// wins in a row pauses now and then, while a node that loses tries again immediately.
/// </remarks>
internal sealed class KeyEditor(Keyspace keys, TimeProvider time)
{
    /// <summary>Wins in a row before a pause. A winner cannot see whether others lose.</summary>
    private const int Streak = 8;

    /// <summary>The longest pause, and the longest that a plain write waits for a lane.</summary>
    private static readonly TimeSpan LongestCourtesy = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Dictionary<Key, Lane> _lanes = [];

    /// <summary>The last wins, by the hash of the key. One that is overwritten only costs a pause.</summary>
    private readonly Win?[] _wins = new Win?[1024];

    /// <param name="command">May be called several times, each time with a newer draft.</param>
    public async ValueTask<RespReply> EditAsync(Key key, Func<KeyDraft, RespReply> command)
    {
        var edit = new Edit(command, time.GetTimestamp());
        Lane? started = null;
        lock (_gate)
        {
            if (!_lanes.TryGetValue(key, out var lane)) _lanes[key] = lane = started = new();
            lane.Waiting.Enqueue(edit);
        }
        if (started is not null) _ = RunAsync(key, started);
        return await edit.Task;
    }

    /// <summary>
    /// Makes a change that needs no read. It lets a compare-and-set in progress go first: among a stream of plain
    /// writes that would never succeed.
    /// </summary>
    public async ValueTask<WriteResult> WriteAsync(Key key, Change change)
    {
        Task? round;
        lock (_gate) round = _lanes.GetValueOrDefault(key)?.Round;
        if (round is not null)
            await round.WaitAsync(LongestCourtesy, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await keys.ChangeAsync(key, change);
    }

    private async Task RunAsync(Key key, Lane lane)
    {
        while (true)
        {
            if (LastWin(key) is { } win && win.Pause - time.GetElapsedTime(win.At) is { Ticks: > 0 } pause)
                await Task.Delay(TimeSpan.FromMilliseconds(Math.Ceiling(pause.TotalMilliseconds)), time);
            var edits = new List<Edit>();
            var round = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            lock (_gate)
            {
                while (edits.Count < RedisLimits.EditsTogether && lane.Waiting.TryDequeue(out var edit))
                    edits.Add(edit);
                lane.Round = round.Task; // before its read, or a plain write would not wait for it
            }
            await RoundAsync(key, edits);
            round.SetResult();
            lock (_gate)
                if (lane.Waiting.Count == 0 && _lanes.Remove(key))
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
                if (edits.Count == 0 || await TryAsync(key, edits, hasLost)) return;
            }
        }
        catch (Exception e)
        {
            var isUnknown = e is CommandException
                && e.Message.StartsWith(CommandException.Unknown, StringComparison.Ordinal);
            foreach (var edit in edits)
                edit.TrySetException(isUnknown && !edit.HasAltered
                    ? CommandException.NotDone("The outcome of another command on the key is unknown.")
                    : e);
        }
    }

    /// <returns>False if another change came between the read and the compare-and-set.</returns>
    private async Task<bool> TryAsync(Key key, List<Edit> edits, bool hasLost)
    {
        var began = time.GetTimestamp();
        var draft = new KeyDraft(await keys.ReadAsync(key));
        foreach (var edit in edits) edit.Apply(draft);
        Change? change;
        try
        {
            change = draft.ToChange(keys);
        }
        catch (CommandException) when (edits.Count > 1)
        {
            // Too large together: only those that do not fit may fail.
            foreach (var edit in edits) await RoundAsync(key, [edit]);
            return true;
        }
        if (change is not null)
        {
            if (await keys.ChangeAsync(key, change) is not WriteResult.Committed) return false;
            NoteWin(key, began, hasLost);
        }
        foreach (var edit in edits) edit.SetResult(edit.Reply);
        return true;
    }

    private bool EndIfLate(Edit edit) => time.GetElapsedTime(edit.Since) > RedisLimits.EditTimeout
        && edit.TrySetException(CommandException.NotDone("Other changes of the key kept coming first."));

    private Win? LastWin(Key key) => _wins[SlotOf(key)] is { } win && win.Key == key ? win : null;

    /// <summary>A pause is as long as two attempts: one of a loser is under way, and its next one must fit.</summary>
    private void NoteWin(Key key, long began, bool hasLost)
    {
        var now = time.GetTimestamp();
        var twice = TimeSpan.FromTicks(Math.Min(2 * time.GetElapsedTime(began, now).Ticks, LongestCourtesy.Ticks));
        var inRow = LastWin(key) is { } last && time.GetElapsedTime(last.At, began) <= twice ? last.InRow + 1 : 1;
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

    private sealed class Edit(Func<KeyDraft, RespReply> command, long since)
        : TaskCompletionSource<RespReply>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Since => since;

        /// <summary>Of the last attempt; it is true only once that is committed.</summary>
        public RespReply Reply { get; private set; } = RespReply.Null;

        public bool HasAltered { get; private set; }

        public void Apply(KeyDraft draft)
        {
            var before = draft.Edits;
            try
            {
                Reply = command(draft);
            }
            catch (CommandException e)
            {
                Reply = e.Reply;
            }
            HasAltered = draft.Edits != before;
        }
    }
}
