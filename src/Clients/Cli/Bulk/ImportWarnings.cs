namespace OrleansKv.Cli.Bulk;

/// <summary>Prints the warnings of an import, up to a limit for each kind unless all are requested.</summary>
internal sealed class ImportWarnings(ImportNotes notes, bool showsAll)
{
    public const string Occupied = "Not imported, because the sequence has another entry at this position";
    public const string OfLock = "Not imported, because the key belongs to a lock";

    /// <summary>
    /// The most warnings of one kind that are shown: more than a settings file has, but not every lease of a large
    /// dump.
    /// </summary>
    private const int Shown = 100;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<string, long> _counts = [];
    private bool _hasExplainedQuotes;

    public void Add(BulkEntry entry)
    {
        foreach (var warning in entry.Losses.Concat(entry.Warnings))
            if (warning != BulkLine.KeepsQuotes || !Interlocked.Exchange(ref _hasExplainedQuotes, true))
                Add(warning, entry.Key);
    }

    public void Add(string warning, string key)
    {
        lock (_gate)
            if (showsAll || (_counts[warning] = _counts.GetValueOrDefault(warning) + 1) <= Shown)
                notes.Warn($"{warning}: '{key}'.");
    }

    public void ReportRest()
    {
        foreach (var (warning, count) in _counts.Where(kind => kind.Value > Shown))
        {
            var hint = warning is Occupied or OfLock ? "" : ", which --dry-run lists";
            notes.Warn($"{warning}: {count - Shown:N0} more{hint}.");
        }
    }
}
