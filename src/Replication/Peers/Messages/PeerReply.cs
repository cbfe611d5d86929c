using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>The reply to a <see cref="PeerRequest"/>.</summary>
internal abstract record PeerReply
{
    private PeerReply()
    {
    }

    /// <summary>
    /// Converts this reply to the answer to a consensus request. Any other kind of reply becomes "unreachable".
    /// </summary>
    public Reply ToReply() => this switch
    {
        Protocol m => m.Reply,
        Unreachable lost => new Reply.Unreachable(lost.Reason) { WasSent = lost.WasSent },
        _ => new Reply.Unreachable($"{GetType().Name} is not an answer of the protocol."),
    };

    /// <summary>Wraps an acceptor's answer as a reply to a peer.</summary>
    public static PeerReply From(Reply answer) =>
        answer is Reply.Unreachable lost ? new Unreachable(lost.Reason) : Protocol.Of(answer);

    public sealed record Protocol(Reply Reply) : PeerReply
    {
        private static readonly Protocol Acceptance = new(Reply.Acceptance.Instance);

        internal static Protocol Of(Reply reply) => reply is Reply.Acceptance ? Acceptance : new(reply);
    }

    /// <summary>The answer of a key's grain to a get (rule R123).</summary>
    /// <param name="Seen">The answer of the owner's replica.</param>
    /// <param name="Chosen">
    /// The last entry that the grain knows to be chosen; null if the replicas agree, or the grain holds no Paxos term.
    /// </param>
    internal sealed record GrainAnswer(Reply Seen, ChosenEntry? Chosen) : PeerReply;

    /// <summary>The result of a forwarded transaction step, such as taking or releasing a lock.</summary>
    /// <param name="Entry">The chosen entry; null if none is proven, and after a release.</param>
    public sealed record Stepped(Outcome Result, Entry? Entry) : PeerReply;

    public sealed record Pong(PeerStatus Status) : PeerReply;

    public sealed record Changes(IReadOnlyList<ChangedKey> Keys) : PeerReply
    {
        /// <summary>The replica's clear epoch, read after the page. No row of the page is of a later one.</summary>
        public long Epoch { get; init; }

        internal static Changes Of(IAcceptorStore store, PeerRequest.Changes request) =>
            new(store.Changes(request.Since, request.Limit)) { Epoch = store.State.Epoch };
    }

    public sealed record Scan(IReadOnlyList<Key> Keys) : PeerReply;

    /// <summary>A page of keys for a listing, each with whether it has a value.</summary>
    /// <param name="Epoch">The clear epoch of the replica after the scan.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    public sealed record Rows(long Epoch, IReadOnlyList<ScannedKey> Keys, string? End) : PeerReply;

    /// <summary>The ballots that a replica has accepted for the requested keys.</summary>
    /// <param name="Epoch">The clear epoch of the replica; entries of older ones are left out.</param>
    /// <param name="Held">The ballot of each key, in the order of the request.</param>
    public sealed record Ballots(long Epoch, IReadOnlyList<HeldBallot> Held) : PeerReply
    {
        /// <summary>
        /// The deleted keys that are reported as having a value only because they keep a history; null if there are
        /// none. Never sent to a peer.
        /// </summary>
        internal HashSet<Key>? OnlyHistories { get; init; }
    }

    /// <summary>A page of rows with their accepted ballots, and with their entries if requested.</summary>
    /// <param name="Epoch">The clear epoch of the replica or snapshot; rows of older ones have no ballot.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    /// <param name="HighestRevision">
    /// The highest revision among these rows, of any clear epoch, and the replica's revision floor (rule R85).
    /// </param>
    internal sealed record Page(long Epoch, IReadOnlyList<PageRow> Keys, string? End, long HighestRevision) : PeerReply
    {
        /// <summary>Whether the replica has served clients since the previous page of this snapshot.</summary>
        public bool IsBusy { get; init; }

        /// <inheritdoc cref="ReplicaState.Reconciled"/>
        public Ballot Reconciled { get; init; }
    }

    /// <summary>The number of keys with a value in the next part of a range.</summary>
    /// <param name="Hash">The hash of the keys that have a value.</param>
    /// <param name="Others">The rows without a value or with a lock, and where the scan ended.</param>
    internal sealed record Count(int Values, UInt128 Hash, Rows Others) : PeerReply
    {
        /// <summary>The last key that has a value.</summary>
        public string? Last { get; init; }
    }

    /// <summary>The key counts and hashes of a whole range, computed from the replica's running totals.</summary>
    /// <param name="Epoch">The clear epoch of the replica.</param>
    /// <param name="Of">The counts and hashes; null if unknown, or if too many rows are outside the range.</param>
    internal sealed record Census(long Epoch, KeyCensus? Of) : PeerReply;

    /// <summary>
    /// A digest of the next rows of a snapshot. Snapshots with equal answers have the same entries in the range that
    /// they cover.
    /// </summary>
    /// <param name="Epoch">The clear epoch of the snapshot.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    /// <param name="HighestRevision">The highest revision among these rows and the snapshot's revision floor.</param>
    internal sealed record Block(long Epoch, UInt128 Hash, string? End, long HighestRevision) : PeerReply
    {
        /// <inheritdoc cref="Page.IsBusy"/>
        public bool IsBusy { get; init; }

        /// <summary>The rows as backup records; null if not requested, or if they must be merged one by one.</summary>
        public BackupRecords? Records { get; init; }
    }

    /// <summary>
    /// The reply to a request to take or release a snapshot, or to read one that the replica no longer has.
    /// </summary>
    /// <param name="Problem">Why the request failed; null if it succeeded.</param>
    internal sealed record Snapshot(string? Problem) : PeerReply;

    /// <summary>The clear epoch and the last change of a replica, after it has examined its peers.</summary>
    internal sealed record Aligned(long Epoch, long LastChange) : PeerReply;

    /// <summary>The snapshots of a listing.</summary>
    /// <param name="Id">The id under which they are kept; 0 if the caller has too many listings in progress.</param>
    /// <param name="Holders">The replicas that keep them. Each can serve the whole listing.</param>
    internal sealed record Joined(long Id, NodeSet Holders) : PeerReply;

    /// <param name="Key">The key that a queue worker should try to take; null if none was found.</param>
    public sealed record Next(Key? Key) : PeerReply;

    /// <summary>The hash of a range of values, for a comparison of replicas.</summary>
    /// <param name="Epoch">The clear epoch of the replica.</param>
    public sealed record Digest(long Epoch, RangeDigest Range) : PeerReply;

    /// <summary>What a replica stores for the requested keys, for a comparison of replicas.</summary>
    /// <param name="Epoch">The clear epoch of the replica; entries of older ones are left out.</param>
    /// <param name="Examined">
    /// For each other voter the change number up to which this replica had examined its changes, before it read the
    /// copies.
    /// </param>
    /// <param name="Held">The stored state of each key, in the order of the request.</param>
    public sealed record Copies(
        long Epoch, IReadOnlyDictionary<NodeId, long> Examined, IReadOnlyList<StoredCopy> Held) : PeerReply;

    /// <summary>A replica's clear epoch and lower bound for new revisions, which its rows alone do not show.</summary>
    /// <param name="Revision">The replica's lower bound for the revisions of keys without a row.</param>
    /// <param name="HasErasedCleared">
    /// Whether all rows of older clear epochs are erased, so that the revision floor covers them.
    /// </param>
    public sealed record CopyPoint(long Epoch, long Revision, bool HasErasedCleared) : PeerReply
    {
        /// <inheritdoc cref="ReplicaState.Reconciled"/>
        public Ballot Reconciled { get; init; }
    }

    /// <param name="Held">The accepted ballot and entry of each requested key, in order, for as many as fit.</param>
    public sealed record Entries(IReadOnlyList<Reply.ReadAnswer> Held) : PeerReply;

    public sealed record Highest(Floor Of) : PeerReply;

    /// <summary>
    /// A page of keys and accepted ballots, which the replica read after promising the requested ballot for all keys.
    /// </summary>
    /// <param name="Held">The rows with an entry of the current clear epoch, in byte order.</param>
    /// <param name="Last">The last key that the page covers; null: it covers all that follow.</param>
    public sealed record HandedOver(IReadOnlyList<(Key Key, Ballot Accepted)> Held, string? Last) : PeerReply;

    /// <summary>A digest of the keys and accepted ballots of a range of rows.</summary>
    /// <param name="LastChange">The last change number of the replica, before the rows were read.</param>
    /// <param name="IsSorted">See <see cref="IAcceptorStore.IsMostlySorted"/>.</param>
    internal sealed record Heads(HeadDigest Of, long LastChange, bool IsSorted) : PeerReply;

    /// <summary>A page of entries for a replica that copies this one in key order.</summary>
    /// <param name="Held">An accept for each row with an entry of the current clear epoch, in byte order.</param>
    /// <param name="Last">The last key that the page covers; null: it covers all that follow.</param>
    internal sealed record Copied(IReadOnlyCollection<Request.Accept> Held, string? Last) : PeerReply;

    public sealed record VotersChanged(VoterChangeResult Result) : PeerReply;

    /// <summary>The result of a forwarded change.</summary>
    public sealed record Written(Outcome Result) : PeerReply;

    /// <summary>The results of forwarded changes, in order; null for one that the owner has not proposed.</summary>
    internal sealed record WrittenMany(IReadOnlyList<Outcome?> All) : PeerReply;

    /// <summary>A replica's replies to the accepts of a bulk round, in order.</summary>
    internal sealed record Accepts(IReadOnlyList<Reply> All) : PeerReply;

    /// <summary>The result of a forwarded read.</summary>
    public sealed record ReadDone(ReadResult Result) : PeerReply;

    /// <param name="Bytes">The response of the peer's message handler; empty if it has none.</param>
    internal sealed record Message(byte[] Bytes) : PeerReply;

    internal sealed record Recalled(Recollection Answer) : PeerReply;

    /// <summary>No reply will arrive.</summary>
    public sealed record Unreachable(string Reason) : PeerReply
    {
        /// <summary>
        /// Whether the request may have reached the replica. Only the local link can rule that out, so this is not sent
        /// on the wire.
        /// </summary>
        public bool WasSent { get; init; } = true;
    }
}

/// <summary>
/// A hash of the keys, ballots and clear epochs in a range. Replicas with equal digests have accepted the same entries
/// there.
/// </summary>
/// <param name="Rows">The number of rows that have an entry.</param>
/// <param name="Last">The last key that it covers; null: it covers all that follow.</param>
internal readonly record struct HeadDigest(UInt128 Hash, int Rows, string? Last);

/// <param name="HasValue">Whether the scanned replica has a value for the key. That value may not be chosen.</param>
internal readonly record struct ScannedKey(Key Key, bool HasValue);

/// <summary>One row of a page. The default value represents a key that is not in the page.</summary>
/// <param name="Accepted">The accepted ballot; none if the replica has no entry in the key's clear epoch.</param>
/// <param name="HasValue">Whether the row has a value, or a lock, which may hide a committed value.</param>
/// <param name="Entry">The row's entry; null if it has no value, or entries were not requested.</param>
internal readonly record struct PageRow(Key Key, Ballot Accepted, bool HasValue, Entry? Entry = null);

/// <param name="Accepted">The ballot that a replica has accepted for a key; none if it has no entry.</param>
internal readonly record struct HeldBallot(Ballot Accepted, bool HasValue);
