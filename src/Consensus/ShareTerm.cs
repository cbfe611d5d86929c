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

    /// <summary>The most keys under one share term. More would need a higher seq than the other nodes accept.</summary>
    private const long MaxKeys = 1L << 30;

    private readonly NodeId[] _voters = voters.ToArray();
    private readonly HashSet<Key> _claimed = [];
    private long _keys;
    private volatile bool _isInvalid;

    /// <inheritdoc cref="Request.PrepareShare.CoversApplications"/>
    public bool CoversApplications { get; init; }

    /// <summary>The node that can begin the key under a term like this one; null if none can.</summary>
    public NodeId? OwnerOf(Key key) =>
        (CoversApplications ? key.IsVital : key.IsSystem) ? null : Rendezvous.Owner(key.Text, _voters);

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
        if (!IsValid(terms) || OwnerOf(key) != term.Node) return null;
        lock (_claimed)
            return _claimed.Add(key)
                ? new(this, key, term.TermOfKey(++_keys), ClearEpochs.Of(key, epoch), configuration, revision)
                : null;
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
