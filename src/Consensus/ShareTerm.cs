namespace OrleansKv.Consensus;

/// <summary>
/// A term that this process has prepared for all the keys that hash to it (its share), as a Multi-Paxos leader does
/// (rules R56 to R58). The proposer of such a key claims a part of it, and needs no prepare of its own. Thread-safe.
/// </summary>
/// <param name="request">
/// The prepare, which a majority that includes this node has promised. It is valid only in its clear epoch.
/// </param>
/// <param name="configuration">The only configuration epoch in which the term is valid (rule R45).</param>
/// <param name="revision">The highest revision floor of the other replicas of the majority.</param>
internal sealed class ShareTerm(Request.PrepareShare request, long configuration, long revision)
{
    /// <summary>
    /// The limit on abandoned claims whose last accept this node's replica has not stored. Most of those accepts will
    /// never arrive, so at the limit a new term is needed.
    /// </summary>
    private const int MaxGivenUp = 100_000;

    /// <summary>
    /// The maximum number of per-key terms that can be claimed from this term. More would need a higher ballot sequence
    /// number than other nodes accept.
    /// </summary>
    private const long MaxClaims = 1L << 30;

    private readonly NodeId[] _voters = request.Voters.ToArray();

    /// <summary>The keys that are claimed. Also the lock for <c>_claims</c> and <c>_givenUp</c>.</summary>
    private readonly HashSet<Key> _claimed = [];
    private long _claims;
    private int _givenUp;
    private volatile bool _isDoubted;

    public Request.PrepareShare Request => request;

    /// <summary>
    /// Whether the term may have been superseded: the first accept of a claim was refused, and the replicas have not
    /// been asked since whether it is still promised.
    /// </summary>
    /// <remarks>A refusal may concern only one key, and a new term would cost every busy key a prepare.</remarks>
    public bool IsDoubted
    {
        get => _isDoubted;
        set
        {
            _isDoubted = value;
            if (value) Doubted?.Invoke();
        }
    }

    /// <summary>Called whenever <see cref="IsDoubted"/> is set, on any thread. It must not block.</summary>
    public Action? Doubted { get; init; }

    /// <summary>
    /// The saved terms of busy keys that are not claimed at present. Only a new claim may resume one (rule R127).
    /// </summary>
    internal ParkedTerms Parked { get; } = new(Limits.ParkedTerms / 4);

    internal long ConfigurationEpoch => configuration;

    internal long Revision => revision;

    /// <summary>The node that can claim the key under a term like this one; null if none can.</summary>
    public NodeId? OwnerOf(Key key) => key.IsClusterMetadata ? null : Rendezvous.Owner(key.Text, _voters);

    /// <summary>Whether keys may still be claimed under this term.</summary>
    public bool IsValid(ITermSource terms)
    {
        if (request.Epoch != terms.Epoch || configuration != terms.ConfigurationEpoch) return false;
        lock (_claimed) return _givenUp < MaxGivenUp && _claims < MaxClaims;
    }

    /// <summary>
    /// Gives one proposer the exclusive right to write the key under this term. Call it before reading the key's row,
    /// so that no two proposers build on the same row (rule R57).
    /// </summary>
    /// <returns>Null if the key needs a prepare.</returns>
    public ShareClaim? TryClaim(Key key, ITermSource terms)
    {
        // The replicas have promised this term only for the keys that hash to this node (rule R56).
        if (!IsValid(terms) || OwnerOf(key) != request.Ballot.Node) return null;
        lock (_claimed) return _claimed.Add(key) ? new(this, key, request.Ballot.TermOfKey(++_claims)) : null;
    }

    internal void AddGivenUp()
    {
        lock (_claimed) _givenUp++;
    }

    /// <summary>Frees the key of a claim that was given up, so that the key can be claimed again.</summary>
    internal void End(Key key)
    {
        lock (_claimed)
        {
            _claimed.Remove(key);
            _givenUp--;
        }
    }
}
