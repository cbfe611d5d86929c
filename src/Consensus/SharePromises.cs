using System.Collections.Immutable;

namespace OrleansKv.Consensus;

/// <summary>
/// What a replica has promised for all keys that have no value there: to each voter the newest share term, for the keys
/// that it owns by rendezvous hashing over all voters (rule R56).
/// </summary>
public sealed class SharePromises : IEquatable<SharePromises>
{
    public static readonly SharePromises None = new(default, []);

    private readonly NodeId[] _nodes;

    /// <param name="terms">The terms promised, one for a node at most.</param>
    public SharePromises(NodeSet voters, ImmutableArray<Ballot> terms) =>
        (Voters, Terms, _nodes) = (voters, terms, voters.ToArray());

    public NodeSet Voters { get; }

    public ImmutableArray<Ballot> Terms { get; }

    public Ballot Highest => Terms.DefaultIfEmpty().Max();

    /// <summary>The share term under which the key may be created. No vital key has one (rule R122).</summary>
    public Ballot Of(Key key) =>
        Terms.IsEmpty || key.IsVital || Rendezvous.Owner(key.Text, _nodes) is not { } owner ? Ballot.None : Of(owner);

    /// <summary>The newest term that is promised to this owner; none at first.</summary>
    public Ballot Of(NodeId owner)
    {
        foreach (var term in Terms)
            if (term.Node == owner)
                return term;
        return Ballot.None;
    }

    /// <summary>
    /// With one more promise, which replaces the last one to that node. The voters are the same for all terms.
    /// </summary>
    public SharePromises With(NodeSet voters, Ballot term) =>
        new(voters, Terms.RemoveAll(old => old.Node == term.Node).Add(term));

    public bool Equals(SharePromises? other) =>
        ReferenceEquals(this, other) || (other?.Voters == Voters && other.Terms.AsSpan().SequenceEqual(Terms.AsSpan()));

    public override bool Equals(object? obj) => Equals(obj as SharePromises);

    public override int GetHashCode() => Terms.Aggregate(Voters.GetHashCode(), HashCode.Combine);
}
