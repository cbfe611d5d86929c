using System.Collections.Immutable;

namespace OrleansKv.Consensus;

/// <summary>
/// A term that this process has prepared for all keys without a value in its share (rules R56 to R58): a new key gets a
/// part of it, and needs no prepare of its own. Thread-safe.
/// </summary>
/// <param name="term">A majority has promised it, this node among it.</param>
/// <param name="epoch">The clear epoch in which it was promised: in another one it is void.</param>
/// <param name="configuration">The configuration epoch: in another one it is void (rule R45).</param>
/// <param name="revision">The highest revision floor of the other replicas of the majority.</param>
public sealed class ShareTerm(Ballot term, NodeSet voters, long epoch, long configuration, long revision)
{
    /// <summary>
    /// Keys whose first accept this replica has not stored yet. If there are so many, it will not store most of them.
    /// </summary>
    private const int MaxClaimed = 100_000;

    /// <summary>More would need a higher seq than the other nodes accept.</summary>
    private const long MaxKeys = 1L << 30;

    private readonly NodeId[] _voters = voters.ToArray();
    private readonly HashSet<Key> _claimed = [];
    private long _keys;
    private volatile bool _isInvalid;

    /// <summary>Whether new keys may still begin under it.</summary>
    public bool IsValid(ITermSource terms)
    {
        if (_isInvalid || epoch != terms.Epoch || configuration != terms.ConfigurationEpoch) return false;
        lock (_claimed) return _claimed.Count < MaxClaimed && _keys < MaxKeys;
    }

    /// <summary>
    /// Claims a key, so that no two proposers begin it. Called before the row of the key is read: only if this replica
    /// then has none may the claim be used (rule R57).
    /// </summary>
    /// <returns>Null if the key needs a prepare.</returns>
    public ShareClaim? TryClaim(Key key, ITermSource terms)
    {
        if (key.IsSystem || !IsValid(terms) || Rendezvous.Owner(key.Text, _voters) != term.Node) return null;
        lock (_claimed)
            return _claimed.Add(key) ? new(this, key, term.TermOfKey(++_keys), epoch, configuration, revision) : null;
    }

    /// <summary>Called once this replica has a row of the key on disk, or if nothing was sent.</summary>
    internal void Release(Key key)
    {
        lock (_claimed) _claimed.Remove(key);
    }

    /// <summary>A replica has refused the first accept of a key: it may refuse all others, too.</summary>
    internal void Invalidate() => _isInvalid = true;
}

/// <summary>The part of a share term that belongs to one new key.</summary>
/// <param name="Term">The term of the key; nothing was sent under it.</param>
/// <param name="Revision">No revision of the key that another replica of the majority knows is higher.</param>
public sealed record ShareClaim(
    ShareTerm Share, Key Key, Ballot Term, long Epoch, long ConfigurationEpoch, long Revision)
{
    public void Release() => Share.Release(Key);

    public void InvalidateShare() => Share.Invalidate();
}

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

    /// <summary>The share term under which the key may be created. No system key belongs to a share.</summary>
    public Ballot Of(Key key) =>
        Terms.IsEmpty || key.IsSystem || Rendezvous.Owner(key.Text, _nodes) is not { } owner ? Ballot.None : Of(owner);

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
