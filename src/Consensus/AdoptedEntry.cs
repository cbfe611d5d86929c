namespace OrleansKv.Consensus;

/// <summary>
/// Collects a prepare's promises and adopts the entry with the highest accepted ballot (rule R6), unless a reconciled
/// replica rules that entry out (rules R191 and R193).
/// </summary>
internal sealed class AdoptedEntry
{
    private ReportedEntry _best;

    /// <summary>The highest ballot that a promise has reported as accepted, and the replicas that hold it.</summary>
    private (Ballot Accepted, NodeSet Holders) _highest;

    /// <summary>The ballot of <see cref="Entry"/>.</summary>
    public Ballot Accepted => _best.Accepted;

    /// <summary>The adopted entry; null if the key has none.</summary>
    public Entry? Entry { get; private set; }

    /// <summary>
    /// The highest revision of all entries and floors in the quorum. If no promise had an entry, the key's revisions
    /// continue from here (rule R14).
    /// </summary>
    public long HighestRevision { get; private set; }

    /// <summary>Whether an entry with a higher ballot than the adopted one is ruled out.</summary>
    public bool PassesOverAnEntry => _highest.Accepted > Accepted;

    public void Clear()
    {
        _best = default;
        _highest = default;
        Entry = null;
        HighestRevision = 0;
    }

    /// <summary>Adds a voter's promise. The last one that a prepare needs may show that an entry is chosen.</summary>
    public void AddVote(NodeId from, Reply.Promise promise, Quorum quorum)
    {
        if (promise.Accepted > _highest.Accepted) _highest = (promise.Accepted, default);
        if (promise.Accepted == _highest.Accepted) _highest.Holders = _highest.Holders.With(from);

        // An entry on a majority is chosen. A replica that rules it out has lost a row, and is ignored (rule R193).
        if (PassesOverAnEntry && quorum.IsMet(_highest.Holders)) _best = default;
        Add(promise);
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
