namespace OrleansKv.Consensus;

/// <summary>
/// One version of the cluster's record of recently retried changes, and of the time of the last clear (rules R104 to
/// R107). It keeps a delayed first attempt from being applied after its own retry.
/// </summary>
/// <remarks>
/// A note is the 16-byte record of one retried change. The log is immutable, so a note is never paired with a version
/// from before it was added. Notes are kept in sorted runs. Runs of similar size and age are merged, and a run is
/// dropped when all of its notes have expired.
/// </remarks>
internal sealed class RetryLog
{
    /// <summary>The most retries that the log can record. That many take 24 MB of each node's memory.</summary>
    public const int Capacity = 1_500_000;

    /// <summary>
    /// The number of recorded retries at which retries of bulk operations are rejected. The remaining capacity is
    /// reserved for single requests.
    /// </summary>
    public const int BulkCapacity = 1_200_000;

    /// <summary>
    /// The largest age difference, in seconds, within one sorted run of notes. A run expires as a whole, so its oldest
    /// notes are kept that much longer.
    /// </summary>
    private const int RunSeconds = 30;

    public static readonly RetryLog Empty = new(RetryLogPage.Of(null, 0), []);

    private readonly Run[] _runs;

    private RetryLog(RetryLogPage head, Run[] runs)
    {
        Head = head;
        _runs = runs;
    }

    public RetryLogPage Head { get; }

    public LogVersion Version => Head.Version;

    /// <summary>
    /// The latest first-attempt time of any recorded retry, in Unix milliseconds; 0 if there are none. Scans the whole
    /// log.
    /// </summary>
    public long LatestDate => _runs.Select(run => run.Times.Max()).DefaultIfEmpty().Max();

    /// <summary>The number of unexpired retries in the log, which count against its capacity.</summary>
    /// <param name="earliest">A lower bound for the current time, in Unix milliseconds (rule R46).</param>
    public int CountAt(long earliest) => _runs.Sum(run => run.HasExpired(earliest) ? 0 : run.Names.Length);

    /// <summary>
    /// Whether the change is a retry that must still be recorded in the log before it may be applied. A change that is
    /// conditional on a revision needs no record, because it cannot succeed twice.
    /// </summary>
    public bool Lacks(Change change) =>
        change.IsRetry && change.Condition.Kind != ConditionKind.Revision && FirstSentAfter(change).IsNone;

    /// <summary>Looks up whether a retry of the change is in the log.</summary>
    /// <returns>
    /// A lower bound for when the first attempt was sent, as reported by a retry; none if the log lists no retry.
    /// </returns>
    public UnixTime FirstSentAfter(Change change)
    {
        var name = RetryNote.NameOf(change);
        var earliest = long.MaxValue;
        foreach (var run in _runs)
            if (Array.BinarySearch(run.Names, name) is >= 0 and var index)
                earliest = Math.Min(earliest, run.Times[index]);
        return earliest == long.MaxValue ? UnixTime.None : new(earliest);
    }

    /// <summary>
    /// Creates notes for the retries that the log lacks, as far as they fit into the log and into one write.
    /// </summary>
    public List<RetryNote> NotesFor(IEnumerable<Change> retries, long earliest, long latest)
    {
        var notes = new List<RetryNote>();
        var count = CountAt(earliest);
        foreach (var retry in retries.Where(Lacks).OrderBy(one => one.FirstSentAfter.Milliseconds)
                     .DistinctBy(RetryNote.NameOf))
            if (notes.Count < RetryLogPage.LargestAppend
                && count + notes.Count < (retry.Options.IsBulk ? BulkCapacity : Capacity))
                notes.Add(RetryNote.Of(retry, latest));
        return notes;
    }

    /// <summary>Returns the log with the notes of a later page added.</summary>
    /// <param name="page">
    /// The page to add. Any pages between this version and that page must contain only expired notes.
    /// </param>
    public RetryLog After(RetryLogPage page, long earliest, long latest)
    {
        if (page.Version.Revision <= Version.Revision) return this;
        // Until the head page is archived as a segment, it is only appended to, so its known notes can be skipped.
        var known = page.IsSegmented && Head.IsSegmented && page.Previous == Head.Previous ? Head.Count : 0;
        List<Run> runs = page.IsSegmented ? [.. _runs.Where(run => !run.HasExpired(earliest))] : [];
        var added = RetryNote.Current(page.NotesFrom(known), earliest, latest);
        runs.AddRange(added.GroupBy(note => note.NotedAtSecond / RunSeconds).OrderBy(age => age.Key).Select(Run.Of));
        for (; runs is [.., var older, var newer] && older.MayJoin(newer); runs.RemoveAt(runs.Count - 1))
            runs[^2] = older.Join(newer);
        return new(page, [.. runs]);
    }

    /// <summary>
    /// Returns the log without its expired runs of notes, and with future timestamps from wrong clocks lowered to the
    /// present.
    /// </summary>
    public RetryLog Trimmed(long earliest, long latest)
    {
        var now = RetryNote.SecondOf(latest);
        if (!Array.Exists(_runs, run => run.HasExpired(earliest) || run.NewestSecond > now)) return this;
        var kept = _runs.Where(run => !run.HasExpired(earliest)).Select(run => run with
        {
            OldestSecond = Math.Min(run.OldestSecond, now),
            NewestSecond = Math.Min(run.NewestSecond, now),
        });
        return new(Head, [.. kept]);
    }

    /// <summary>Notes of about the same age, sorted for binary search.</summary>
    /// <param name="Names">The hashes that identify the changes, sorted and distinct.</param>
    /// <param name="Times">The <see cref="RetryNote.FirstSentAfter"/> for each hash.</param>
    private sealed record Run(ulong[] Names, long[] Times, uint OldestSecond, uint NewestSecond)
    {
        public static Run Of(IEnumerable<RetryNote> notes)
        {
            var all = notes.OrderBy(note => note.Name).ThenBy(note => note.FirstSentAfter).ToList();
            var earliest = all.DistinctBy(note => note.Name).ToList();
            return new(
                [.. earliest.Select(note => note.Name)], [.. earliest.Select(note => note.FirstSentAfter)],
                all.Min(note => note.NotedAtSecond), all.Max(note => note.NotedAtSecond));
        }

        public bool HasExpired(long earliest) => RetryNote.HasExpired(NewestSecond, earliest);

        public bool MayJoin(Run newer) => Names.Length <= 2 * newer.Names.Length
            && Math.Max(NewestSecond, newer.NewestSecond) - Math.Min(OldestSecond, newer.OldestSecond) <= RunSeconds;

        public Run Join(Run other)
        {
            var names = new ulong[Names.Length + other.Names.Length];
            var times = new long[names.Length];
            var count = 0;
            for (var (i, j) = (0, 0); i < Names.Length || j < other.Names.Length;)
            {
                var isMine = j == other.Names.Length || (i < Names.Length && Names[i] <= other.Names[j]);
                var (name, time) = isMine ? (Names[i], Times[i++]) : (other.Names[j], other.Times[j++]);
                if (count > 0 && names[count - 1] == name) times[count - 1] = Math.Min(times[count - 1], time);
                else
                {
                    names[count] = name;
                    times[count] = time;
                    count++;
                }
            }
            Array.Resize(ref names, count);
            Array.Resize(ref times, count);
            return new(
                names, times, Math.Min(OldestSecond, other.OldestSecond), Math.Max(NewestSecond, other.NewestSecond));
        }
    }
}
