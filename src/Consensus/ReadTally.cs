namespace OrleansKv.Consensus;

/// <summary>
/// Counts the replies of one quorum read (rules R20, R21 and R123). The read succeeds in one of two ways. Either a
/// majority reports the same accepted ballot, which proves that entry chosen (or, with no ballot, the key absent). Or
/// the key's proposer supplies its chosen entry, and a majority has promised nothing above that entry's term.
/// </summary>
internal sealed class ReadTally(Quorum quorum)
{
    private readonly List<(NodeId From, Ballot Accepted, Entry? Entry)> _answers = new(quorum.Fewest);
    private List<(NodeId From, Ballot Promised)>? _promises;
    private ChosenEntry? _offered;
    private NodeSet _heard;

    public ReadVerdict Verdict { get; private set; }

    /// <summary>The chosen entry; null when the key is proven absent. Valid only if the verdict is Chosen.</summary>
    public Entry? Entry { get; private set; }

    /// <summary>The highest clear epoch of a replica that refused the read; 0 when none did.</summary>
    public long StaleEpoch { get; private set; }

    /// <summary>The highest ballot whose entry is known: other replicas need not send that entry.</summary>
    public Ballot Known { get; private set; }

    /// <summary>Counts a voter's reply or failure. In a repeated reply, only the promised ballot is used.</summary>
    public void Add(NodeId from, Reply reply)
    {
        if (Verdict == ReadVerdict.Chosen || !quorum.Members.Contains(from)) return;
        if (reply is Reply.ReadAnswer { Promised: { } promised }) (_promises ??= new(1)).Add((from, promised));
        if (!_heard.Contains(from))
        {
            _heard = _heard.With(from);
            if (reply is Reply.ReadAnswer answer) Count(from, answer);
            if (reply is Reply.StaleEpoch over) StaleEpoch = Math.Max(StaleEpoch, over.Epoch);
        }
        JudgeOffer();
        if (Verdict != ReadVerdict.Chosen && !CanStillAgree()) Verdict = ReadVerdict.Undecided;
    }

    /// <summary>
    /// Adds the entry that the key's proposer chose last. The proposer must have been asked after the read began.
    /// </summary>
    public void Add(ChosenEntry offered)
    {
        _offered = offered.Entry is null ? offered with { Entry = EntryOf(offered.Ballot) } : offered;
        JudgeOffer();
    }

    /// <summary>Releases all entries, including <see cref="Entry"/>. Nothing may be added afterward.</summary>
    public void DropEntries()
    {
        _answers.Clear();
        _offered = null;
        Entry = null;
    }

    private void JudgeOffer()
    {
        if (Verdict == ReadVerdict.Chosen || _offered is not (var ballot, { } entry) || _promises is null) return;

        // A higher term needs the promises of a majority. If a majority has made none, it has chosen nothing (R123).
        var confirming = default(NodeSet);
        foreach (var (from, promised) in _promises)
            if (promised.Term <= ballot.Term)
                confirming = confirming.With(from);
        if (quorum.IsMet(confirming))
        {
            Verdict = ReadVerdict.Chosen;
            Entry = entry;
        }
    }

    private void Count(NodeId from, Reply.ReadAnswer answer)
    {
        var entry = answer.Entry ?? EntryOf(answer.Accepted);
        if (entry is null && !answer.Accepted.IsNone) return; // its entry is unknown: it proves nothing
        if (answer.Accepted > Known) Known = answer.Accepted;
        _answers.Add((from, answer.Accepted, entry));

        // An entry that only a minority holds may never be chosen, and a later read could then miss it (rule R20).
        if (!quorum.IsMet(HoldersOf(answer.Accepted))) return;
        Verdict = ReadVerdict.Chosen;
        Entry = entry;
    }

    /// <summary>
    /// Finds the entry that an earlier reply carried with this ballot. Lower ballots matter too: a reply that omits its
    /// entry may arrive after another replica's newer entry.
    /// </summary>
    private Entry? EntryOf(Ballot accepted)
    {
        foreach (var answer in _answers)
            if (answer.Accepted == accepted)
                return answer.Entry;
        return null;
    }

    private NodeSet HoldersOf(Ballot accepted)
    {
        var same = default(NodeSet);
        foreach (var answer in _answers)
            if (answer.Accepted == accepted)
                same = same.With(answer.From);
        return same;
    }

    private bool CanStillAgree()
    {
        var open = quorum.Members - _heard;
        if (quorum.IsMet(open)) return true;
        foreach (var answer in _answers)
            if (quorum.IsMet(HoldersOf(answer.Accepted) | open))
                return true;
        return false;
    }
}

internal enum ReadVerdict
{
    /// <summary>More answers may decide.</summary>
    Open,

    /// <summary>A majority reports the same accepted ballot, or confirms the proposer's term.</summary>
    Chosen,

    /// <summary>No majority can agree: ask the owner of the key, or write the entry back.</summary>
    Undecided,
}
