using OrleansKv.Consensus;
using OrleansKv.Replication.Clocks;
using OrleansKv.Replication.Diagnostics;
using OrleansKv.Storage;

namespace OrleansKv.Replication.Peers;

/// <summary>A request of one node to another.</summary>
public abstract record PeerRequest
{
    private PeerRequest()
    {
    }

    /// <summary>
    /// The configuration epoch in which the sender counts the answer; a replica in another one refuses (rule R45). Not
    /// part of a message on the wire, since its frame has it.
    /// </summary>
    public long ConfigurationEpoch { get; init; }

    /// <summary>Null unless the request belongs to a sampled trace.</summary>
    internal TraceParent? Trace { get; init; }

    public sealed record Protocol(Request Request) : PeerRequest;

    public sealed record Ping : PeerRequest
    {
        public static readonly Ping Instance = new();
    }

    /// <summary>Says that the status of the sender has changed, before the receiver pings again.</summary>
    public sealed record News(NodeId Node, PeerStatus Status) : PeerRequest;

    /// <summary>Asks for the rows stored after a change number.</summary>
    public sealed record Changes(long Since, int Limit) : PeerRequest;

    /// <summary>Asks for the keys of all rows of the replica, in byte order.</summary>
    public sealed record Scan(string Prefix, string? After, int Limit) : PeerRequest;

    /// <summary>Asks for the rows that may have a value (rule R63).</summary>
    /// <param name="Values">The answer ends after so many that have one.</param>
    public sealed record Rows(KeySelection Keys, int Values) : PeerRequest;

    /// <summary>Asks for the accepted ballots of these keys (rule R20).</summary>
    public sealed record Ballots(IReadOnlyList<Key> Keys) : PeerRequest;

    /// <summary>Asks for a key that no other worker of a queue is taking.</summary>
    public sealed record Next(KeySelection Keys) : PeerRequest;

    /// <summary>Asks for a hash of the values in a range of keys, as they are on the disk (rule R53).</summary>
    public sealed record Digest(string? After, string? UpTo) : PeerRequest;

    /// <summary>Asks for what is on the disk for these keys (rule R53).</summary>
    public sealed record Copies(IReadOnlyList<Key> Keys) : PeerRequest;

    /// <summary>Asks how far a disk that is filled from this replica must be filled (rule R43).</summary>
    public sealed record AskCopyPoint : PeerRequest
    {
        public static readonly AskCopyPoint Instance = new();
    }

    /// <summary>Asks the coordinator to start the replacement of a disk, or to end it (rule R43).</summary>
    /// <param name="Disk">The new disk, which is filled and asks for its vote; empty: start to replace it.</param>
    public sealed record Reconfigure(NodeId Node, Guid Disk) : PeerRequest;

    /// <summary>Forwards an operation to the owner of its key.</summary>
    /// <param name="Change">Null: a linearizable read.</param>
    /// <param name="Deadline">Unix milliseconds on the clock of the receiver (rule R17).</param>
    public sealed record Forward(Key Key, Change? Change, long Deadline) : PeerRequest;
}

/// <summary>The reply to a <see cref="PeerRequest"/>.</summary>
public abstract record PeerReply
{
    private PeerReply()
    {
    }

    /// <summary>As the answer to a request of the protocol.</summary>
    public Reply ToReply() => this switch
    {
        Protocol m => m.Reply,
        Unreachable lost => new Reply.Unreachable(lost.Reason) { WasSent = lost.WasSent },
        _ => new Reply.Unreachable($"{GetType().Name} is not an answer of the protocol."),
    };

    public sealed record Protocol(Reply Reply) : PeerReply;

    public sealed record Pong(PeerStatus Status) : PeerReply;

    public sealed record Changes(IReadOnlyList<ChangedKey> Keys) : PeerReply;

    public sealed record Scan(IReadOnlyList<Key> Keys) : PeerReply;

    /// <param name="Epoch">The clear epoch of the replica after the scan.</param>
    /// <param name="End">The bound that the scan has reached; null: the end of the span.</param>
    public sealed record Rows(long Epoch, IReadOnlyList<ScannedKey> Keys, string? End) : PeerReply;

    /// <param name="Epoch">The clear epoch of the replica; entries of older ones are left out.</param>
    /// <param name="Held">In the order of the keys of the request.</param>
    public sealed record Ballots(long Epoch, IReadOnlyList<HeldBallot> Held) : PeerReply;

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

    /// <param name="Refusal">Why the configuration was not changed; null when it was.</param>
    public sealed record Reconfigured(string? Refusal) : PeerReply;

    /// <summary>The result of a forwarded change.</summary>
    public sealed record Written(WriteResult Result) : PeerReply;

    /// <summary>The result of a forwarded read.</summary>
    public sealed record Shown(ReadResult Result) : PeerReply;

    /// <summary>No reply will arrive.</summary>
    public sealed record Unreachable(string Reason) : PeerReply
    {
        /// <summary>
        /// False: the request definitely did not reach the replica. Only the link itself knows that: it is not encoded.
        /// </summary>
        public bool WasSent { get; init; } = true;
    }
}

/// <summary>The keys of a listing, and their order.</summary>
/// <param name="ShowsSystem">System keys are included (rule R51).</param>
public readonly record struct KeySelection(KeySpan Span, bool Descending, bool ShowsSystem)
{
    public static KeySelection Of(ListQuery query) => new(
        KeySpan.Of(query), query.Descending, Key.IsOfSystem(query.Prefix));
}

/// <param name="HasValue">At the replica that was scanned; it may not be chosen.</param>
public readonly record struct ScannedKey(Key Key, bool HasValue);

/// <param name="Accepted">None if the replica has no entry.</param>
public readonly record struct HeldBallot(Ballot Accepted, bool HasValue);

/// <summary>The status of a node, in every pong.</summary>
/// <param name="HasVote">The node is a voter, so its answers count for a majority.</param>
/// <param name="UnixTime">The clock of the node when it replies, in Unix milliseconds.</param>
/// <param name="Epoch">
/// The clear epoch of the node, so that a peer that missed a clear learns of it (rule R33).
/// </param>
/// <param name="IsFull">The node refuses values because its disk is nearly full.</param>
/// <param name="IsYielding">The node is stopping or its disk hangs: others are to own its keys.</param>
public readonly record struct PeerStatus(
    bool HasVote, long LastChange, long Keys, long DiskBytes, long UnixTime, long Epoch, bool IsFull,
    bool IsYielding = false);

/// <summary>The link to one replica: that of this process, or that of a peer.</summary>
public interface IReplicaLink : IVoterClock
{
    /// <summary>Whether it is reachable, and its answers count for a majority.</summary>
    bool IsVoting => IsReachable;

    /// <summary>
    /// Whether the replica stores values; false while its disk is nearly full, as far as this node knows.
    /// </summary>
    bool HasRoom => true;

    /// <summary>Whether the program of the node answers the requests for ranges of keys (rule R63).</summary>
    bool TakesRanges => true;

    /// <summary>
    /// Sends a request and calls back exactly once: with the reply, or with Unreachable when no reply will arrive.
    /// Never blocks. The callback may run before this method returns, on any thread, and must not block.
    /// </summary>
    void Send(PeerRequest request, Action<PeerReply> reply);

    /// <summary>The same for a request of the protocol. Only a link to a peer makes a message of it.</summary>
    internal void Send(ProtocolCall call, Action<Reply> reply) =>
        Send(call.ToMessage(), answer => reply(answer.ToReply()));
}

/// <summary>A request of the protocol with what accompanies it to a replica.</summary>
/// <param name="ConfigurationEpoch">A replica in another one refuses (rule R45).</param>
internal readonly record struct ProtocolCall(Request Request, long ConfigurationEpoch, TraceParent? Trace = null)
{
    public PeerRequest ToMessage() =>
        new PeerRequest.Protocol(Request) { ConfigurationEpoch = ConfigurationEpoch, Trace = Trace };
}
