namespace OrleansKv.Consensus;

/// <summary>Collects a prepare's promises and adopts the entry with the highest accepted ballot (rule R6).</summary>
public sealed class AdoptedEntry
{
    /// <summary>The ballot of <see cref="Entry"/>.</summary>
    public Ballot Accepted { get; private set; }

    /// <summary>The entry with the highest accepted ballot; null when no promise had an entry.</summary>
    public Entry? Entry { get; private set; }

    /// <summary>
    /// The highest revision of all entries and floors in the quorum. If no promise had an entry, the key's revisions
    /// continue from here (rule R14).
    /// </summary>
    public long HighestRevision { get; private set; }

    public void Clear()
    {
        Accepted = Ballot.None;
        Entry = null;
        HighestRevision = 0;
    }

    public void Add(Reply.Promise promise)
    {
        HighestRevision = Math.Max(HighestRevision, promise.Revision);

        // The entry with the highest ballot builds on every chosen one. Adopting another could lose a write (rule R6).
        if (promise.Accepted <= Accepted) return;
        Accepted = promise.Accepted;
        Entry = promise.Entry;
    }
}
