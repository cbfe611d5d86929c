namespace OrleansKv.Engine;

/// <summary>
/// Finds the next free positions of a sequence for one transaction, from its head: the key that holds its last
/// position. If the head is missing or behind, the transaction writes nothing, calls <see cref="CatchUpAsync"/>, and
/// runs again.
/// </summary>
internal sealed class SequenceHead(StoreEngine engine, Caller caller, string prefix)
{
    /// <summary>
    /// The maximum number of attempts to find free positions. Each starts after the highest existing key, so they run
    /// out only if another program writes numbered keys under the same prefix.
    /// </summary>
    public const int MaxTries = 4;

    /// <summary>The size of a page, and the most pages, in the search for the highest existing key.</summary>
    private const int Searched = 64;

    private static readonly Outcome NoMajority =
        new Outcome.NotApplied("No majority of the replicas answered in time.");

    /// <summary>The highest position among the existing keys; null: they have not been listed.</summary>
    private long? _highest;

    /// <summary>The number above which positions continue after a restore (rule R175).</summary>
    private long _floor;

    private UnixTime _now;
    private ulong _tag;

    public Key Key { get; } = Key.From(SequenceKeys.HeadOf(prefix));

    /// <summary>The outcome of a push if <see cref="LastIn"/> finds no position in an existing head.</summary>
    public Outcome Malformed => new Outcome.WrongType(
        $"The key '{Key}' must hold the last position of the sequence, and leave room for more. Set it to that number, "
        + "or delete it to continue after the highest key.");

    /// <summary>The outcome of a push after <see cref="MaxTries"/> attempts.</summary>
    public Outcome Overtaken => new Outcome.NotApplied(
        $"Another program keeps writing the next keys of '{prefix}': add keys to a sequence only by pushing.");

    /// <summary>Reads what the positions and keys depend on. Call it before the transaction.</summary>
    /// <param name="hasDelays">Whether a push has a delay, which needs the time.</param>
    /// <returns>The failure; null on success.</returns>
    public async ValueTask<Outcome?> PrepareAsync(bool hasDelays)
    {
        if (await engine.RestoreStateAsync(CancellationToken.None) is not { } restores) return NoMajority;
        _floor = restores.FloorOfSequences(caller.Application);
        if (!hasDelays) return null;
        var now = engine.Now();
        _now = now.Value;
        _tag = engine.NextTag();
        return now.Refusal is { } refusal ? new Outcome.NotApplied(refusal.Message) : null;
    }

    /// <summary>Whether the head is missing, and the existing keys have not been listed yet.</summary>
    public bool IsMissing(KeyState head) => head.Value is null && _highest is null;

    /// <returns>The position after which to continue; null if it is unknown, not a number, or too high.</returns>
    public long? LastIn(KeyState head) =>
        (head.Value is { } value ? SequenceKeys.PositionIn(value) : _highest) is { } last
        && Math.Max(Math.Max(last, _floor), _highest ?? 0) is var highest
        && highest <= long.MaxValue - Limits.SmallTransactionKeys
            ? highest
            : null;

    /// <summary>The key that a push writes at a position. A delayed job starts among its queue's state.</summary>
    public Key KeyAt(long position, Change put) => put.Delay == TimeSpan.Zero
        ? Key.From(SequenceKeys.KeyAt(prefix, position))
        : new JobKey(prefix, JobFolder.Delayed, _now.Add(put.Delay), 0, _tag, SequenceKeys.KeyAt("", position)).Key;

    /// <summary>Records that a position beyond the head already has an entry.</summary>
    public void NoteTaken(long position) => _highest = position;

    /// <summary>
    /// Finds the highest position among the existing keys. An import, or the restore of a prefix, creates entries
    /// without updating the head.
    /// </summary>
    /// <returns>The failure; null on success.</returns>
    public async Task<Outcome?> CatchUpAsync()
    {
        var query = new ListQuery(prefix, null, Searched)
        {
            From = SequenceKeys.KeyAt(prefix, _highest ??= 0),
            To = SequenceKeys.KeyAt(prefix, long.MaxValue),
            Descending = true,
        };
        // Unrelated keys may sort among the entries. If too many do, give up: later attempts skip used positions.
        for (var pages = 0; pages < Searched; pages++)
        {
            var page = (await engine.ListAsync(caller, query, CancellationToken.None)).OrThrow();
            if (page.Error is { } error) return new Outcome.NotApplied(error);
            var found = page.Keys.Max(listed => SequenceKeys.PositionOf(prefix, listed.Key.Text));
            _highest = found ?? _highest;
            if (found is not null || page.Cursor is null) break;
            query = query with { After = page.Cursor };
        }
        return null;
    }
}
