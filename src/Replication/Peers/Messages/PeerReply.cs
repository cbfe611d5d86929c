using OrleansKv.Backups;
using OrleansKv.Consensus;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>The reply to a <see cref="PeerRequest"/>.</summary>
public abstract record PeerReply
{
    private PeerReply()
    {
    }

    /// <summary>This reply as the answer to a request of the protocol.</summary>
    public Reply ToReply() => this switch
    {
        Protocol m => m.Reply,
        Unreachable lost => new Reply.Unreachable(lost.Reason) { WasSent = lost.WasSent },
        _ => new Reply.Unreachable($"{GetType().Name} is not an answer of the protocol."),
    };

    /// <summary>The answer of an acceptor as a reply to a peer.</summary>
    public static PeerReply From(Reply answer) =>
        answer is Reply.Unreachable lost ? new Unreachable(lost.Reason) : Protocol.Of(answer);

    public sealed record Protocol(Reply Reply) : PeerReply
    {
        private static readonly Protocol Acceptance = new(Reply.Acceptance.Instance);

        internal static Protocol Of(Reply reply) => reply is Reply.Acceptance ? Acceptance : new(reply);
    }

    /// <summary>The answer of a key's grain to a get (rule R123).</summary>
    /// <param name="Seen">The answer of the owner's replica.</param>
    /// <param name="Chosen">Null if the replicas agree, or the grain has no term.</param>
    internal sealed record GrainAnswer(Reply Seen, ChosenEntry? Chosen) : PeerReply;

    /// <param name="Entry">The chosen entry; null if none is proven, and after a release.</param>
    public sealed record Stepped(WriteResult Result, Entry? Entry) : PeerReply;

    public sealed record Pong(PeerStatus Status) : PeerReply;

    public sealed record Changes(IReadOnlyList<ChangedKey> Keys) : PeerReply;

    public sealed record Scan(IReadOnlyList<Key> Keys) : PeerReply;

    /// <param name="Epoch">The clear epoch of the replica after the scan.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    public sealed record Rows(long Epoch, IReadOnlyList<ScannedKey> Keys, string? End) : PeerReply;

    /// <param name="Epoch">The clear epoch of the replica; entries of older ones are left out.</param>
    /// <param name="Held">In the order of the keys of the request.</param>
    public sealed record Ballots(long Epoch, IReadOnlyList<HeldBallot> Held) : PeerReply
    {
        /// <summary>The keys that count as values only for their histories; null: none. Never sent to a peer.</summary>
        internal HashSet<Key>? OnlyHistories { get; init; }
    }

    /// <param name="Epoch">The clear epoch of the replica or snapshot; rows of older ones have no ballot.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    /// <param name="HighestRevision">
    /// The highest revision of the floor and of these rows, in whatever epoch (rule R85).
    /// </param>
    internal sealed record Page(long Epoch, IReadOnlyList<PageRow> Keys, string? End, long HighestRevision) : PeerReply
    {
        /// <summary>The replica has served clients since the previous page of this snapshot.</summary>
        public bool IsBusy { get; init; }
    }

    /// <param name="Hash">The hash of the keys that have a value.</param>
    /// <param name="Others">The rows without a value or with a lock, and how far the scan has come.</param>
    internal sealed record Count(int Values, UInt128 Hash, Rows Others) : PeerReply
    {
        /// <summary>The last key that has a value.</summary>
        public string? Last { get; init; }
    }

    /// <param name="Epoch">The clear epoch of the replica.</param>
    /// <param name="Of">Null if it is not known, or too many rows are outside the range.</param>
    internal sealed record Census(long Epoch, KeyCensus? Of) : PeerReply;

    /// <summary>Snapshots with equal answers have the same entries in the range that they cover.</summary>
    /// <param name="Epoch">The clear epoch of the snapshot.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    /// <param name="HighestRevision">As for a <see cref="Page"/>.</param>
    internal sealed record Block(long Epoch, UInt128 Hash, string? End, long HighestRevision) : PeerReply
    {
        /// <inheritdoc cref="Page.IsBusy"/>
        public bool IsBusy { get; init; }

        /// <summary>Null unless they were asked for and need no resolving. They are never sent to a peer.</summary>
        public BackupRecords? Records { get; init; }
    }

    /// <summary>The answer to a cut or a release, and to a page of a snapshot that the replica does not have.</summary>
    /// <param name="Problem">Null: it is done.</param>
    internal sealed record Snapshot(string? Problem) : PeerReply;

    /// <param name="Key">Null: none was found.</param>
    public sealed record Next(Key? Key) : PeerReply;

    /// <param name="Epoch">The clear epoch of the replica.</param>
    public sealed record Digest(long Epoch, RangeDigest Range) : PeerReply;

    /// <param name="Epoch">The clear epoch of the replica; entries of older ones are left out.</param>
    /// <param name="Examined">
    /// For each other voter the change number up to which this replica had examined its changes, before it read the
    /// copies.
    /// </param>
    /// <param name="Held">In the order of the keys of the request.</param>
    public sealed record Copies(
        long Epoch, IReadOnlyDictionary<NodeId, long> Examined, IReadOnlyList<StoredCopy> Held) : PeerReply;

    /// <summary>The state of a replica besides its rows.</summary>
    /// <param name="Epoch">Its clear epoch.</param>
    /// <param name="Revision">The revision of its floor.</param>
    /// <param name="IsTidy">
    /// It has no row of an older clear epoch: the revisions of all such rows are in the floor.
    /// </param>
    public sealed record CopyPoint(long Epoch, long Revision, bool IsTidy) : PeerReply;

    /// <param name="Held">For the first keys of the request, what a read would answer.</param>
    public sealed record Entries(IReadOnlyList<Reply.ReadAnswer> Held) : PeerReply;

    public sealed record Highest(Floor Of) : PeerReply;

    /// <param name="Held">The rows with an entry of the current clear epoch, in byte order.</param>
    /// <param name="Last">The last key that the page covers; null: it covers all that follow.</param>
    public sealed record HandedOver(IReadOnlyList<(Key Key, Ballot Accepted)> Held, string? Last) : PeerReply;

    /// <param name="LastChange">The last change number of the replica, before the rows were read.</param>
    /// <param name="IsSorted">See <see cref="IAcceptorStore.IsMostlySorted"/>.</param>
    /// <param name="Level">The feature level of its disk.</param>
    internal sealed record Heads(HeadDigest Of, long LastChange, bool IsSorted, int Level) : PeerReply;

    /// <param name="Held">For the rows with an entry of the current clear epoch, in byte order.</param>
    /// <param name="Last">The last key that the page covers; null: it covers all that follow.</param>
    internal sealed record Copied(IReadOnlyCollection<Request.Accept> Held, string? Last) : PeerReply;

    public sealed record VotersChanged(VoterChangeResult Result) : PeerReply;

    /// <summary>The result of a forwarded change.</summary>
    public sealed record Written(WriteResult Result) : PeerReply;

    /// <summary>The result of a forwarded read.</summary>
    public sealed record Shown(ReadResult Result) : PeerReply;

    /// <param name="Bytes">Empty if nothing listens.</param>
    internal sealed record Message(byte[] Bytes) : PeerReply;

    internal sealed record Recalled(Recollection Answer) : PeerReply;

    /// <summary>No reply will arrive.</summary>
    public sealed record Unreachable(string Reason) : PeerReply
    {
        /// <summary>
        /// False: the request definitely did not reach the replica. Only the link itself knows that: it is not encoded.
        /// </summary>
        public bool WasSent { get; init; } = true;
    }
}

/// <summary>Replicas with equal digests have accepted the same entries in a range of keys.</summary>
/// <param name="Rows">The number of rows that have an entry.</param>
/// <param name="Last">The last key that it covers; null: it covers all that follow.</param>
internal readonly record struct HeadDigest(UInt128 Hash, int Rows, string? Last);

/// <param name="HasValue">At the replica that was scanned; it may not be chosen.</param>
public readonly record struct ScannedKey(Key Key, bool HasValue);

/// <summary>A row of a page. The default stands for a key that the page does not name.</summary>
/// <param name="Accepted">None if the replica has no entry in the clear epoch of the key.</param>
/// <param name="HasValue">Whether the row has a value, or a lock, which may stand for one.</param>
/// <param name="Entry">Null if it has no value, or entries were not requested.</param>
internal readonly record struct PageRow(Key Key, Ballot Accepted, bool HasValue, Entry? Entry = null);

/// <param name="Accepted">None if the replica has no entry.</param>
public readonly record struct HeldBallot(Ballot Accepted, bool HasValue);
