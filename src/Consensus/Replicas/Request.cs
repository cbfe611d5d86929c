namespace OrleansKv.Consensus;

/// <summary>
/// A request of a proposer or reader to an acceptor. It carries the clear epoch of the sender (rule R22).
/// </summary>
internal abstract record Request(long Epoch)
{
    private Request() : this(0)
    {
    }

    /// <summary>A request about one register.</summary>
    public abstract record OfKey(Key Key, long Epoch) : Request(Epoch);

    /// <summary>The first phase of Paxos: asks a replica to reject all lower ballots for the key.</summary>
    /// <param name="Ballot">The prepare ballot of a new term: its seq is 0.</param>
    public sealed record Prepare(Key Key, long Epoch, Ballot Ballot) : OfKey(Key, Epoch);

    /// <summary>The second phase of Paxos: asks a replica to store an entry under a ballot.</summary>
    public sealed record Accept(Key Key, long Epoch, Ballot Ballot, Entry Entry) : OfKey(Key, Epoch)
    {
        /// <summary>
        /// The accepted ballot of the entry that this accept builds on, if that is of another term (rule R67).
        /// </summary>
        /// <remarks>Replicas then need not read the row, and the owner need not save every claim's term.</remarks>
        public Ballot Replaces { get; init; }

        /// <summary>
        /// Whether the replica may delay the accept briefly to share a disk sync: no caller waits (rule R128).
        /// </summary>
        /// <remarks>If the proposer delayed it instead, it would arrive just after that sync has begun.</remarks>
        public bool CanWait { get; init; }

        public bool HasHints => CanWait || !Replaces.IsNone;
    }

    /// <summary>Asks whether the term is still promised (rule R10).</summary>
    public sealed record Confirm(Key Key, long Epoch, Ballot Term) : OfKey(Key, Epoch);

    /// <summary>Asks what the replica has accepted for the key.</summary>
    /// <param name="Known">
    /// The ballot of an entry of this clear epoch that the reader already has: the answer then omits the entry.
    /// </param>
    public sealed record Read(Key Key, long Epoch, Ballot Known) : OfKey(Key, Epoch)
    {
        /// <summary>Whether the answer must also name the promised ballot (rule R123).</summary>
        public bool WithPromise { get; init; }
    }

    /// <summary>Removes the row if it has not changed since the decision and holds no live value (R27, R30).</summary>
    /// <param name="Accepted">
    /// The accepted ballot on which the decision was based; none for a row that was only promised.
    /// </param>
    public sealed record Erase(Key Key, long Epoch, Ballot Accepted) : OfKey(Key, Epoch);

    /// <summary>Asks for the clear epoch of the replica (rule R24).</summary>
    public sealed record AskEpoch() : Request(0);

    /// <summary>
    /// Asks a replica to durably raise its lower bound for the revisions of new keys, and to report its clear epoch as
    /// of then (rule R42).
    /// </summary>
    public sealed record RaiseFloor(long Revision) : Request(0);

    /// <summary>Prepares one term for all the keys that hash to a node, its share (rule R56).</summary>
    /// <param name="Ballot">The node of the ballot is the owner of the share; its seq is 0.</param>
    /// <param name="Voters">The nodes that share the keys.</param>
    public sealed record PrepareShare(long Epoch, Ballot Ballot, NodeSet Voters) : Request(Epoch)
    {
        public ShareScope Scope { get; init; }
    }

    /// <summary>
    /// Asks a replica to promise a ballot for every key, and to raise its lower bound for new revisions (rule R75).
    /// Sent with each request for a page of keys during a change of voters, and to end an absent node's terms (R190).
    /// </summary>
    public sealed record Seal(long Epoch, Ballot Ballot, long Revision) : Request(Epoch);

    /// <summary>
    /// Has a node's own replica store a seal, and record that it lacks nothing below it (rule R190). Never sent to a
    /// peer: only the node itself knows what it has copied.
    /// </summary>
    public sealed record Reconcile(long Epoch, Ballot Ballot) : Request(Epoch);

    /// <summary>Moves the replica to this clear epoch, durably (rule R24).</summary>
    public sealed record InstallEpoch(long Epoch) : Request(Epoch);
}
