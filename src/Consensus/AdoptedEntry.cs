namespace OrleansKv.Consensus;

/// <summary>
/// Collects a prepare's promises and adopts the entry with the highest accepted ballot (rule R6), unless a reconciled
/// replica rules that entry out (rule R191).
/// </summary>
internal sealed class AdoptedEntry
{
    private ReportedEntry _best;

    /// <summary>The ballot of <see cref="Entry"/>.</summary>
    public Ballot Accepted => _best.Accepted;

    /// <summary>The adopted entry; null if the key has none.</summary>
    public Entry? Entry { get; private set; }

    /// <summary>
    /// The highest revision of all entries and floors in the quorum. If no promise had an entry, the key's revisions
    /// continue from here (rule R14).
    /// </summary>
    public long HighestRevision { get; private set; }

    public void Clear()
    {
        _best = default;
        Entry = null;
        HighestRevision = 0;
    }

    public void Add(Reply.Promise promise)
    {
        HighestRevision = Math.Max(HighestRevision, promise.Revision);

        // The preferred entry builds on every chosen one. Adopting another could lose a write (rule R6).
        var reported = new ReportedEntry(promise.Accepted, promise.Reconciled);
        if (!reported.IsPreferredTo(_best)) return;
        _best = reported;
        Entry = promise.Entry;
    }
}
