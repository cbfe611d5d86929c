namespace OrleansKv.Consensus;

/// <summary>Counts the replies of one round, each voter once.</summary>
public sealed class Tally(int voters)
{
    private uint _answered;
    private int _yes;
    private int _no;

    /// <summary>The smallest majority.</summary>
    public static int Quorum(int voters) => (voters / 2) + 1;

    public bool IsWon => _yes >= Quorum(voters);

    public int Answers => _yes + _no;

    /// <summary>A majority is no longer possible.</summary>
    public bool IsLost => voters - _no < Quorum(voters);

    /// <returns>False if this voter was already counted.</returns>
    public bool Add(NodeId from, bool yes)
    {
        var bit = 1u << from.Number;
        if ((_answered & bit) != 0) return false;
        _answered |= bit;
        if (yes) _yes++;
        else _no++;
        return true;
    }
}

/// <summary>
/// Collects the promises of one prepare and adopts the entry with the highest accepted ballot (rule R6).
/// </summary>
public sealed class AdoptedEntry
{
    private Ballot _accepted;

    /// <summary>The entry with the highest accepted ballot; null when no promise had an entry.</summary>
    public Entry? Entry { get; private set; }

    /// <summary>
    /// The highest revision of all entries and floors in the quorum: where the register starts if no promise had
    /// an entry (rule R14).
    /// </summary>
    public long HighestRevision { get; private set; }

    public void Clear()
    {
        _accepted = Ballot.None;
        Entry = null;
        HighestRevision = 0;
    }

    public void Add(Reply.Promise promise)
    {
        HighestRevision = Math.Max(HighestRevision, promise.Revision);
        if (promise.Accepted <= _accepted) return;
        _accepted = promise.Accepted;
        Entry = promise.Entry;
    }
}
