namespace OrleansKv.Consensus;

/// <summary>
/// The number of a proposal, ordered lexicographically (rule R1). Counter, node and boot identify its term, the range
/// of ballots that one prepare covers. No two proposers share a term, even across restarts of a node.
/// </summary>
/// <param name="Boot">Incremented and synced at every start of the node.</param>
/// <param name="Seq">
/// 0 for the prepare, 1 and up for the accepts of the term. A <see cref="ShareTerm"/> (rule R56) is subdivided: each
/// key that is claimed under it gets the next <see cref="TermLength"/> numbers as its own term.
/// </param>
internal readonly record struct Ballot(long Counter, NodeId Node, long Boot, long Seq) : IComparable<Ballot>
{
    /// <summary>The sequence numbers in one term: one for its prepare, and the rest for its accepts.</summary>
    public const long TermLength = 1 << 20;

    /// <summary>Lower than every ballot of a proposer: nothing is accepted or promised.</summary>
    public static readonly Ballot None;

    public bool IsNone => Counter == 0;

    /// <summary>The ballot of this term's prepare.</summary>
    public Ballot Term => this with { Seq = Seq - (Seq % TermLength) };

    /// <summary>Whether this ballot uses up its term. The next sequence number may belong to another key.</summary>
    public bool IsLastOfTerm => Seq % TermLength == TermLength - 1;

    /// <summary>
    /// Whether this is the ballot of an accept under a <see cref="ShareClaim"/>, which needs no prepare.
    /// </summary>
    public bool IsClaimed => Seq > TermLength && Seq % TermLength > 0;

    /// <summary>
    /// Whether this ballot is above a term that a node prepared for all its keys (a <see cref="ShareTerm"/>), and above
    /// all the per-key terms within that term.
    /// </summary>
    public bool Outranks(Ballot share) => this > share with { Seq = long.MaxValue };

    public Ballot Next() => this with { Seq = Seq + 1 };

    /// <summary>
    /// Returns a ballot above every ballot with this counter, and below every term with a higher one (rule R74).
    /// </summary>
    public Ballot Seal() => new(Counter + 1, new(1), Boot: 0, Seq: 0);

    public Ballot Previous() => this with { Seq = Seq - 1 };

    /// <summary>Returns per-key term number n, counting from 1, within this <see cref="ShareTerm"/>.</summary>
    public Ballot TermOfKey(long n) => this with { Seq = n * TermLength };

    public int CompareTo(Ballot other)
    {
        var order = Counter.CompareTo(other.Counter);
        if (order == 0) order = Node.CompareTo(other.Node);
        if (order == 0) order = Boot.CompareTo(other.Boot);
        return order == 0 ? Seq.CompareTo(other.Seq) : order;
    }

    public static Ballot Max(Ballot a, Ballot b) => a >= b ? a : b;

    public static bool operator <(Ballot a, Ballot b) => a.CompareTo(b) < 0;

    public static bool operator >(Ballot a, Ballot b) => a.CompareTo(b) > 0;

    public static bool operator <=(Ballot a, Ballot b) => a.CompareTo(b) <= 0;

    public static bool operator >=(Ballot a, Ballot b) => a.CompareTo(b) >= 0;

    public override string ToString() => IsNone ? "none" : $"{Counter}.{Node}.{Boot}.{Seq}";
}
