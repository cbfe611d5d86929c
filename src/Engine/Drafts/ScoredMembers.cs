namespace OrleansKv.Engine;

/// <summary>A member of a sorted set.</summary>
/// <param name="Name">The member's name, encoded by <see cref="CollectionJson"/>.</param>
internal sealed record ScoredMember(string Name, double Score)
{
    public byte[] Bytes => field ??= CollectionJson.BytesOf(Name);
}

/// <summary>A sorted set. It is sorted when its order is asked for, so a change of many members sorts once.</summary>
internal sealed class ScoredMembers
{
    private readonly Dictionary<string, ScoredMember> _members;
    private ScoredMember[]? _inOrder;

    public ScoredMembers() => _members = [];

    internal ScoredMembers(ScoredMembers other) => _members = new(other._members);

    public int Count => _members.Count;

    /// <summary>The members, sorted by score, then by the name's bytes. Later changes do not alter the array.</summary>
    public ScoredMember[] InOrder => _inOrder ??= Sorted([.. _members.Values]);

    /// <returns>The member's score; null if it is not in the set.</returns>
    public double? ScoreOf(string name) => _members.GetValueOrDefault(name)?.Score;

    /// <summary>Adds a member, or changes its score.</summary>
    /// <remarks>Adding zero turns -0 into 0, so that equal scores are stored alike.</remarks>
    public void Set(string name, double score) => (_members[name], _inOrder) = (new(name, score + 0.0), null);

    public bool Remove(string name)
    {
        _inOrder = null;
        return _members.Remove(name);
    }

    private static ScoredMember[] Sorted(ScoredMember[] members)
    {
        Array.Sort(members, (one, other) => one.Score != other.Score
            ? one.Score.CompareTo(other.Score)
            : one.Bytes.AsSpan().SequenceCompareTo(other.Bytes));
        return members;
    }
}
