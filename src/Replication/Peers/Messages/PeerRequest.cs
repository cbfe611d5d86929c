using OrleansKv.Consensus;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>A request of one node to another.</summary>
internal abstract record PeerRequest
{
    /// <param name="answer">Whether the reply is valid in any voter configuration, or only in the sender's.</param>
    private PeerRequest(Counts answer) => IsOfConfiguration = answer == Counts.InConfiguration;

    private enum Counts
    {
        Anywhere,
        InConfiguration,
    }

    /// <summary>
    /// Whether the reply is valid only if the replica is in <see cref="ConfigurationEpoch"/> too (rule R45).
    /// </summary>
    public virtual bool IsOfConfiguration { get; }

    /// <summary>
    /// The epoch of the sender's voter configuration. A replica in a different configuration rejects the request
    /// (rule R45). On the wire, the epoch is part of the frame, not of the message.
    /// </summary>
    public long ConfigurationEpoch { get; init; }

    /// <summary>The tracing span that sent the request; null unless its trace is sampled.</summary>
    internal TraceParent? Trace { get; init; }

    public sealed record Protocol(Request Request) : PeerRequest(Counts.InConfiguration);

    /// <summary>The accepts of many keys, which share a message, a commit and a reply (rule R210).</summary>
    internal sealed record Accepts(IReadOnlyList<Request.Accept> All) : PeerRequest(Counts.InConfiguration);

    /// <summary>A get at the owner of its key, where the grain answers if it is active (rule R123).</summary>
    internal sealed record GrainRead(Request.Read Read) : PeerRequest(Counts.InConfiguration)
    {
        public Protocol WithoutGrain() => new(Read) { ConfigurationEpoch = ConfigurationEpoch, Trace = Trace };
    }

    public sealed record Ping() : PeerRequest(Counts.Anywhere)
    {
        public static readonly Ping Instance = new();
    }

    /// <summary>Announces a change in the sender's status, without waiting for the receiver's next ping.</summary>
    public sealed record News(NodeId Node, PeerStatus Status) : PeerRequest(Counts.Anywhere);

    /// <summary>Asks for the rows stored after a change number.</summary>
    public sealed record Changes(long Since, int Limit) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for the keys of all rows of the replica, in byte order.</summary>
    public sealed record Scan(string Prefix, string? After, int Limit) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for the rows that may have a value (rule R63).</summary>
    /// <param name="Values">The most rows with a value to return.</param>
    public sealed record Rows(KeySelection Keys, int Values) : PeerRequest(Counts.InConfiguration)
    {
        /// <summary>
        /// Whether deleted keys that have a history may be left out (rule R64). Never sent to a peer.
        /// </summary>
        internal bool SkipsHistories { get; init; }
    }

    /// <summary>Asks for the accepted ballots of these keys (rule R20).</summary>
    public sealed record Ballots(IReadOnlyList<Key> Keys) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for the first rows of a range with their accepted ballots (rules R82 and R88).</summary>
    /// <param name="Values">The most rows with a value to return.</param>
    /// <param name="Bytes">
    /// The total size of keys and entries at which the page ends, even if the entries are not sent.
    /// </param>
    internal sealed record Page(KeySelection Keys, int Values, int Bytes) : PeerRequest(Counts.InConfiguration)
    {
        /// <summary>The highest size limit of a page. A page that exceeds it by one entry still fits a frame.</summary>
        public const int MaxBytes = 1024 * 1024;

        /// <summary>
        /// The id of the backup snapshot to read, which works in any configuration; 0 to read the current rows.
        /// </summary>
        public long Snapshot { get; init; }

        public bool WithEntries { get; init; }

        /// <summary>Whether deleted keys that have a history may be left out (rule R64).</summary>
        public bool SkipsHistories { get; init; }

        public override bool IsOfConfiguration => Snapshot == 0;
    }

    /// <summary>Asks for a digest of the next keys that have a value, in ascending order (rule R88).</summary>
    /// <param name="Values">The most keys to count.</param>
    internal sealed record Count(KeySelection Keys, int Values) : PeerRequest(Counts.InConfiguration)
    {
        /// <summary>The most keys that one request counts, which takes on the order of ten milliseconds.</summary>
        public const int MaxValues = 16 * Limits.PageKeys;
    }

    /// <summary>
    /// Asks for the key counts and hashes of a range that contains nearly all ordinary keys. The replica derives them
    /// from its running totals (rule R129).
    /// </summary>
    internal sealed record Census(KeySelection Keys) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for a digest of the next rows of a snapshot, in any configuration (rule R140).</summary>
    /// <param name="Limit">The maximum number of rows with an entry that the digest covers.</param>
    internal sealed record Block(KeySelection Keys, int Limit, long Snapshot) : PeerRequest(Counts.Anywhere)
    {
        /// <summary>Whether to also return the rows as backup records.</summary>
        public bool WithRecords { get; init; }
    }

    /// <summary>
    /// Asks a replica to take a snapshot for a backup, and to pause its commits until the remaining replicas have taken
    /// theirs, so that all show one instant (rule R79).
    /// </summary>
    /// <param name="Id">The positive id under which each replica keeps its snapshot.</param>
    /// <param name="Rest">The replicas that have not taken theirs yet, without the receiver.</param>
    internal sealed record Cut(long Id, NodeSet Rest) : PeerRequest(Counts.InConfiguration);

    /// <summary>Tells a replica that a backup's snapshot is no longer needed.</summary>
    internal sealed record Release(long Id) : PeerRequest(Counts.Anywhere);

    /// <summary>Asks a node for the snapshots of a listing, which it shares among the waiting ones (R203).</summary>
    /// <param name="Caller">The bits of the listing's id that identify its caller.</param>
    internal sealed record JoinCut(long Caller) : PeerRequest(Counts.Anywhere);

    /// <summary>
    /// Asks a replica to examine everything that some peers hold, and then to report its last change (rule R200).
    /// </summary>
    /// <param name="Holds">Whether to hold back the requests of proposers first (rule R202).</param>
    internal sealed record Align(NodeSet Peers, bool Holds) : PeerRequest(Counts.InConfiguration);

    /// <summary>
    /// Asks an aligned replica to take a snapshot for listings (rule R201), and to stop holding back requests.
    /// </summary>
    /// <param name="LastChange">The last change that the snapshot must have.</param>
    /// <param name="Ids">The ids under which to keep the snapshot; empty if none is wanted.</param>
    internal sealed record AlignedCut(long LastChange, IReadOnlyList<long> Ids) : PeerRequest(Counts.Anywhere);

    /// <summary>Tells a replica that a page of a snapshot listing was read, so that it keeps the snapshot.</summary>
    /// <param name="IsFinished">Whether it was the last page.</param>
    internal sealed record Renew(long Id, bool IsFinished) : PeerRequest(Counts.Anywhere);

    /// <summary>Asks for a key that no other worker of a queue is taking.</summary>
    public sealed record Next(KeySelection Keys) : PeerRequest(Counts.Anywhere);

    /// <summary>Asks for a hash of the values in a range of keys, as they are on the disk (rule R53).</summary>
    public sealed record Digest(string? After, string? UpTo) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for the rows of these keys as they are on the disk, to compare replicas (rule R53).</summary>
    public sealed record Copies(IReadOnlyList<Key> Keys) : PeerRequest(Counts.InConfiguration);

    /// <summary>
    /// Asks for a replica's clear epoch and its lower bound for new revisions. Sent after catching up with that
    /// replica's rows (rule R58).
    /// </summary>
    public sealed record AskCopyPoint() : PeerRequest(Counts.Anywhere)
    {
        public static readonly AskCopyPoint Instance = new();
    }

    /// <summary>Asks for the entries of these keys, or of as many as fit in one answer (rule R31).</summary>
    public sealed record Entries(IReadOnlyList<Key> Keys) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for the highest ballot and revision that the replica has promised or stored (rule R74).</summary>
    public sealed record Highest() : PeerRequest(Counts.InConfiguration);

    /// <summary>
    /// Asks the replica to store a seal, which is a promise for every key, and then to return a page of keys and
    /// ballots (rule R75).
    /// </summary>
    /// <param name="After">The key after which to start; null to start at the first key.</param>
    public sealed record HandOver(Request.Seal Seal, string? After, int Limit) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks for a digest of the keys and accepted ballots of the next rows (rules R75 and R117).</summary>
    /// <param name="After">The key after which to start; null to start at the first key.</param>
    /// <param name="Seal">A promise for every key, which the replica stores before it reads; null for none.</param>
    internal sealed record Heads(string? After, int Limit, Request.Seal? Seal = null)
        : PeerRequest(Counts.InConfiguration)
    {
        /// <summary>
        /// The number of pages of rows that one digest covers. Reading them takes only a few milliseconds, so clients
        /// rarely change a row meanwhile.
        /// </summary>
        public const int Pages = 4;

        /// <summary>
        /// How many times to compare the digests of all rows before going range by range. They match only at moments
        /// when no write is in flight.
        /// </summary>
        public const int TriesOfAll = 8;

        /// <summary>Whether the replica may answer with the digest of all its rows, if known (rule R129).</summary>
        public bool MayCoverAll { get; init; }
    }

    /// <summary>Asks for the entries of the next rows, with tombstones and system keys (rule R117).</summary>
    /// <param name="After">The key after which to start; null to start at the first key.</param>
    internal sealed record Copy(string? After, int Limit) : PeerRequest(Counts.InConfiguration);

    /// <summary>Asks a node that is about to be removed to refuse new writes, and finish those in progress.</summary>
    public sealed record Drain() : PeerRequest(Counts.InConfiguration);

    /// <summary>
    /// Asks a voter to begin or cancel a change of the voters, on behalf of a node whose disk has no vote.
    /// </summary>
    /// <param name="Change">The change to begin; null to cancel the one in progress.</param>
    public sealed record ChangeVoters(VoterChange? Change) : PeerRequest(Counts.Anywhere);

    /// <summary>Forwards an operation to the owner of its key.</summary>
    /// <param name="Request">The change to apply, or the lookup of its outcome; null for a linearizable read.</param>
    /// <param name="Deadline">Unix milliseconds on the clock of the receiver (rule R17).</param>
    public sealed record Forward(Key Key, IForwardable? Request, long Deadline) : ForOwner(Deadline);

    /// <summary>Forwards changes of different keys to their owner, for one bulk round (rule R210).</summary>
    internal sealed record ForwardMany(IReadOnlyList<(Key Key, Dispatch Dispatch)> All, long Deadline)
        : ForOwner(Deadline);

    /// <summary>Forwards a step of a transaction to the owner of its key.</summary>
    /// <param name="Step">The step to apply to the key; null to read its chosen entry.</param>
    public sealed record ForwardStep(Key Key, LockStep? Step, long Deadline) : ForOwner(Deadline);

    /// <summary>An operation on its way to the owner of its key.</summary>
    /// <param name="Deadline">Unix milliseconds on the clock of the receiver (rule R17).</param>
    public abstract record ForOwner(long Deadline) : PeerRequest(Counts.Anywhere);

    /// <summary>
    /// Asks the node that runs a transaction to give way to an older one, as in wound-wait locking (rule R95).
    /// </summary>
    public sealed record Wound(SlotExecution Execution) : PeerRequest(Counts.Anywhere);

    /// <summary>An opaque message from a layer above the replica; see <see cref="IPeerMessages"/>.</summary>
    internal sealed record Message(byte[] Bytes) : PeerRequest(Counts.Anywhere);

    /// <summary>
    /// Asks whether a replica remembers the result of a change whose operation id no longer fits into its key's entry
    /// (rule R70).
    /// </summary>
    internal sealed record Recall(IdQuery Query) : PeerRequest(Counts.Anywhere);
}

/// <summary>The keys of a listing, and their order.</summary>
/// <param name="ShowsSystem">System keys are included (rule R51).</param>
internal readonly record struct KeySelection(KeySpan Span, bool Descending, bool ShowsSystem)
{
    public static KeySelection Of(ListQuery query) => new(
        KeySpan.Of(query), query.Descending, Key.IsOfSystem(query.Prefix));

    /// <returns>
    /// The keys that remain after a scan has covered the first part of the range; null if none remain.
    /// </returns>
    public KeySelection? Beyond(KeySpan covered) =>
        covered == Span ? null : this with { Span = Span.Beyond(Descending ? covered.From : covered.To!, Descending) };
}
