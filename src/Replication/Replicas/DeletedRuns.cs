using OrleansKv.Storage;

namespace OrleansKv.Replication.Replicas;

/// <summary>
/// The runs of this replica: key ranges that scans skip, because no row in them has a value and every deletion in them
/// is chosen (rule R64). Runs are kept only in memory, and forgetting one costs only time. Thread-safe.
/// </summary>
/// <remarks>
/// A new value splits its run, and each half is assumed to have half of the rows; short runs are dropped. Runs are
/// merged only up to <see cref="LongestRun"/> rows, which bounds what has to be proven again after that. An index of
/// live keys would not replace them: its own deletions would pile up at the head of a queue.
/// </remarks>
internal sealed class DeletedRuns
{
    /// <summary>The most rows that a run of deleted keys may reach by merging with a neighbor.</summary>
    public const int LongestRun = 256;

    /// <summary>
    /// The limit on runs, beyond which the oldest are evicted. It covers four million deleted keys, or ten minutes of
    /// deletes at the highest rate.
    /// </summary>
    private const int MaxRuns = 16_384;

    /// <summary>The limit on waiting hints, and on the keys that may get a value while a run is being proven.</summary>
    private const int MaxKeys = 4096;

    private readonly Lock _gate = new();

    /// <summary>The runs, in key order. They do not overlap.</summary>
    private readonly List<Run> _runs = [];
    private readonly List<Key> _hints = [];

    /// <summary>The keys that get a value in the commit in progress.</summary>
    private readonly List<Key> _storing = [];

    /// <summary>
    /// The keys that got a value since <see cref="BeginProof"/>; null if no proof is in progress, or it was abandoned.
    /// </summary>
    private List<Key>? _storedMeanwhile;
    private Key? _lastDeleted;
    private long _deleted;
    private long _added;

    /// <summary>
    /// The fewest rows that are worth a run: fewer are faster to scan than to prove deleted. Tests and the simulation
    /// lower it.
    /// </summary>
    public int ShortestRun { get; set; } = 8;

    /// <summary>
    /// Removes a key from its run, so that scans see it again. Called by the writer before it commits a value for a key
    /// that has none.
    /// </summary>
    public void Storing(Key key)
    {
        lock (_gate)
        {
            _storing.Add(key);
            _storedMeanwhile?.Add(key);
            if (_storedMeanwhile?.Count > MaxKeys) _storedMeanwhile = null;
            if (_runs.Count > 0) Split(key.Text);
        }
    }

    /// <summary>
    /// Subtracts erased rows from their runs, and samples deleted keys as hints for new runs. Called by the writer
    /// after each commit.
    /// </summary>
    public void Committed(StoreBatch batch)
    {
        lock (_gate)
        {
            _storing.Clear();
            foreach (var (key, row) in batch.Rows)
            {
                if (row is null) Shrink(key.Text);
                if (row?.Entry is not { IsTombstone: true, Lock: null }) continue;
                _lastDeleted = key;
                if (++_deleted % (2 * ShortestRun) == 0) Hint(key);
            }
        }
    }

    /// <summary>Notes that there may be many deleted keys around this one.</summary>
    public void Hint(Key key)
    {
        lock (_gate)
            if (_hints.Count < MaxKeys)
                _hints.Add(key);
    }

    /// <summary>
    /// Takes the keys around which to look for new runs: a sample of those deleted since the last call, including the
    /// latest.
    /// </summary>
    public Key[] TakeHints()
    {
        lock (_gate)
        {
            if (_lastDeleted is { } last) _hints.Add(last);
            var hints = _hints.ToArray();
            _hints.Clear();
            _lastDeleted = null;
            return hints;
        }
    }

    /// <summary>
    /// Starts tracking the keys that get a value, so that the next run excludes them. Call it before reading the run's
    /// rows. Only one proof may be in progress.
    /// </summary>
    public void BeginProof()
    {
        lock (_gate) _storedMeanwhile = [.. _storing];
    }

    /// <summary>
    /// Records a span as a run of deleted keys, except for keys that got a value since <see cref="BeginProof"/>.
    /// </summary>
    /// <param name="rows">The deleted keys in the span that are not in a run yet.</param>
    /// <param name="unproven">The rows that must not be skipped.</param>
    /// <param name="hasHistories">Whether some of the rows keep a history (rule R64).</param>
    public void EndProof(KeySpan span, IReadOnlyList<Key> rows, IEnumerable<Key> unproven, bool hasHistories = false)
    {
        lock (_gate)
        {
            // Without the complete list of new values, the run could hide a live key from listings (rule R64).
            if (_storedMeanwhile is not { } stored) return;
            _storedMeanwhile = null;
            var holes = unproven.Concat(stored).Select(key => key.Text).Where(span.Contains).Order(KeyOrder.Instance);
            var rest = span;
            foreach (var hole in holes)
            {
                Cover(rest.UpTo(hole, descending: false), rows, hasHistories);
                rest = rest.After(hole, descending: false);
            }
            Cover(rest, rows, hasHistories);
            if (_runs.Count <= MaxRuns) return;
            var oldest = _runs.Select(run => run.Added).Order().ElementAt(MaxRuns / 4);
            _runs.RemoveAll(run => run.Added <= oldest);
        }
    }

    public bool Contains(Key key)
    {
        lock (_gate) return IndexOf(key.Text) >= 0;
    }

    /// <summary>Whether a run overlaps the span, or is next to it.</summary>
    public bool Touches(KeySpan span)
    {
        lock (_gate)
        {
            var next = EndingAbove(span.From);
            return (next > 0 && _runs[next - 1].Span.To == span.From)
                || (next < _runs.Count && (span.To is null || !KeySpan.IsBelow(span.To, _runs[next].Span.From)));
        }
    }

    /// <summary>Whether the span overlaps a run in which some deleted keys keep a history.</summary>
    public bool HasHistoriesIn(KeySpan span)
    {
        lock (_gate)
            return _runs.Skip(EndingAbove(span.From)).TakeWhile(run => KeySpan.IsBelow(run.Span.From, span.To))
                .Any(run => run.HasHistories);
    }

    /// <summary>The first part of a span that a scan must read; empty if there is none.</summary>
    /// <param name="skipsHistories">Whether to also skip runs whose keys keep a history (rule R64).</param>
    public KeySpan FirstGap(KeySpan span, bool descending, bool skipsHistories = false)
    {
        lock (_gate) return descending ? HighestGap(span, skipsHistories) : LowestGap(span, skipsHistories);
    }

    private KeySpan LowestGap(KeySpan span, bool skipsHistories = true)
    {
        var from = span.From;
        var next = EndingAbove(span.From);
        for (; next < _runs.Count && !KeySpan.IsBelow(from, _runs[next].Span.From); next++)
        {
            if (_runs[next].HasHistories && !skipsHistories) return span.Within(_runs[next].Span);
            if (_runs[next].Span.To is not { } end) return new(from, from);
            from = end;
        }
        return span.Within(new(from, next < _runs.Count ? _runs[next].Span.From : null));
    }

    private KeySpan HighestGap(KeySpan span, bool skipsHistories)
    {
        var to = span.To;
        var next = span.To is null ? _runs.Count : EndingAbove(span.To);
        if (next == _runs.Count || !KeySpan.IsBelow(_runs[next].Span.From, to)) next--;
        for (; next >= 0 && (_runs[next].Span.To is not { } end || !KeySpan.IsBelow(end, to)); next--)
        {
            if (_runs[next].HasHistories && !skipsHistories) return span.Within(_runs[next].Span);
            to = _runs[next].Span.From;
        }
        return span.Within(new(next >= 0 ? _runs[next].Span.To! : "", to));
    }

    private void Cover(KeySpan span, IReadOnlyList<Key> rows, bool hasHistories)
    {
        for (var gap = LowestGap(span); !gap.IsEmpty; gap = LowestGap(span))
        {
            Insert(new(gap, rows.Count(row => gap.Contains(row.Text)), ++_added, hasHistories));
            if (gap.To is null) return;
            span = span.Beyond(gap.To, descending: false);
        }
    }

    private void Insert(Run run)
    {
        var at = EndingAbove(run.Span.From);
        var hasLeft = at > 0 && _runs[at - 1].Span.To == run.Span.From;
        var hasRight = at < _runs.Count && _runs[at].Span.From == run.Span.To;
        if (!hasLeft && !hasRight && run.Rows < ShortestRun) return;
        _runs.Insert(at, run);
        if (hasRight) Merge(at);
        if (hasLeft) Merge(at - 1);
    }

    private void Merge(int at)
    {
        var left = _runs[at];
        var right = _runs[at + 1];
        if (left.Rows + right.Rows > LongestRun) return;
        var hasHistories = left.HasHistories || right.HasHistories;
        _runs[at] = new(new(left.Span.From, right.Span.To), left.Rows + right.Rows, _added, hasHistories);
        _runs.RemoveAt(at + 1);
    }

    /// <summary>
    /// Takes an erased row out of its run's count, and joins the run with a neighbor if both fit into one. Otherwise a
    /// scan at the head of a queue would have to step over the runs of all jobs that were ever erased.
    /// </summary>
    private void Shrink(string erased)
    {
        if (IndexOf(erased) is not (>= 0 and var at)) return;
        _runs[at] = _runs[at] with { Rows = Math.Max(0, _runs[at].Rows - 1) };
        if (at + 1 < _runs.Count && AreAlike(_runs[at], _runs[at + 1])) Merge(at);
        if (at > 0 && AreAlike(_runs[at - 1], _runs[at])) Merge(at - 1);

        // Runs with a gap between them must stay apart: it may have values.
        static bool AreAlike(Run left, Run right) =>
            left.Span.To == right.Span.From && left.HasHistories == right.HasHistories;
    }

    private void Split(string key)
    {
        if (IndexOf(key) is not (>= 0 and var at)) return;
        var half = _runs[at] with { Rows = _runs[at].Rows / 2 };
        _runs.RemoveAt(at);
        // A proof in progress may have skipped this run, and would cover its keys without noting that they have
        // histories (rule R64).
        if (half.Rows < ShortestRun && half.HasHistories) _storedMeanwhile = null;
        if (half.Rows < ShortestRun) return;
        KeySpan[] sides = [half.Span.UpTo(key, descending: false), half.Span.After(key, descending: false)];
        _runs.InsertRange(at, sides.Where(side => !side.IsEmpty).Select(side => half with { Span = side }));
    }

    private int IndexOf(string key) =>
        EndingAbove(key) is var at && at < _runs.Count && _runs[at].Span.Contains(key) ? at : -1;

    /// <summary>The index of the first run of deleted keys that ends after the given key.</summary>
    private int EndingAbove(string text)
    {
        var low = 0;
        var high = _runs.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (KeySpan.IsBelow(text, _runs[middle].Span.To)) high = middle;
            else low = middle + 1;
        }
        return low;
    }

    /// <summary>A span of deleted keys, with an estimate of its number of rows.</summary>
    /// <param name="Added">A sequence number, by which the oldest runs are evicted.</param>
    private readonly record struct Run(KeySpan Span, int Rows, long Added, bool HasHistories);
}
