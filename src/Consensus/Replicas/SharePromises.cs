using System.Collections.Immutable;

namespace OrleansKv.Consensus;

/// <summary>
/// The promises that a replica has made for many keys at a time: for each voter, the newest term that covers the keys
/// which that voter owns by rendezvous hashing over all voters (rule R56).
/// </summary>
internal sealed class SharePromises : IEquatable<SharePromises>
{
    public static readonly SharePromises None = new(default, [], default);

    private readonly NodeId[] _nodes;

    /// <summary>Creates the promises for one division of the keys among the voters.</summary>
    /// <param name="terms">The promised terms, at most one per node.</param>
    /// <param name="whole">See <see cref="Whole"/>.</param>
    public SharePromises(NodeSet voters, ImmutableArray<Ballot> terms, NodeSet whole)
    {
        Voters = voters;
        Terms = terms;
        Whole = whole;
        _nodes = voters.ToArray();
    }

    public NodeSet Voters { get; }

    public ImmutableArray<Ballot> Terms { get; }

    /// <summary>The nodes whose terms also cover the keys that have a value.</summary>
    public NodeSet Whole { get; }

    public Ballot Highest => Terms.DefaultIfEmpty().Max();

    /// <summary>
    /// The term that is promised to the key's owner, if it covers the key. The cluster's own keys, such as the
    /// membership table, are never covered (rule R56).
    /// </summary>
    /// <param name="hasValue">Whether the key has a value at this replica.</param>
    public Ballot Of(Key key, bool hasValue) =>
        Terms.IsEmpty || key.IsClusterMetadata || Rendezvous.Owner(key.Text, _nodes) is not { } owner
        || (hasValue && !Whole.Contains(owner))
            ? Ballot.None
            : Of(owner);

    /// <summary>The newest term that is promised to this owner; none at first.</summary>
    public Ballot Of(NodeId owner)
    {
        foreach (var term in Terms)
            if (term.Node == owner)
                return term;
        return Ballot.None;
    }

    /// <summary>
    /// Returns these promises with a new one, which replaces that node's previous promise and covers at least the same
    /// keys. All terms must be for the same voters.
    /// </summary>
    public SharePromises With(Request.PrepareShare next) => new(
        next.Voters, Terms.RemoveAll(old => old.Node == next.Ballot.Node).Add(next.Ballot),
        next.Scope == ShareScope.AllKeys ? Whole.With(next.Ballot.Node) : Whole);

    public bool Equals(SharePromises? other) => ReferenceEquals(this, other)
        || (other?.Voters == Voters && other.Whole == Whole && other.Terms.AsSpan().SequenceEqual(Terms.AsSpan()));

    public override bool Equals(object? obj) => Equals(obj as SharePromises);

    public override int GetHashCode() => Terms.Aggregate(Voters.GetHashCode(), HashCode.Combine);
}
