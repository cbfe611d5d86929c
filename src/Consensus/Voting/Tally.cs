namespace OrleansKv.Consensus;

/// <summary>Counts the replies of one round, each voter once.</summary>
internal sealed class Tally(Quorum quorum)
{
    private NodeSet _yes;
    private NodeSet _no;

    public Quorum Quorum { get; private set; } = quorum;

    public bool IsWon => Quorum.IsMet(_yes);

    public int Answers => (_yes | _no).Count;

    /// <summary>Whether every voter has answered: in a joint configuration, those of both sets.</summary>
    public bool IsComplete => (_yes | _no) == Quorum.Members;

    /// <summary>Whether so many voters have refused that a quorum is no longer possible.</summary>
    public bool IsLost => !Quorum.IsMet(Quorum.Members - _no);

    /// <summary>Forgets all answers, for the next round.</summary>
    public void Restart(Quorum next)
    {
        Quorum = next;
        _yes = default;
        _no = default;
    }

    /// <summary>Counts the vote of a node.</summary>
    /// <returns>False if the node is no voter, or was already counted.</returns>
    public bool Add(NodeId from, bool yes)
    {
        if (!(Quorum.Members - _yes - _no).Contains(from)) return false;
        if (yes) _yes = _yes.With(from);
        else _no = _no.With(from);
        return true;
    }
}
