namespace OrleansKv;

/// <summary>The store's limits on sizes, counts and times, each with its reason.</summary>
internal static class Limits
{
    /// <summary>The maximum key length in UTF-8 bytes. Every message about a key carries the key.</summary>
    public const int KeyBytes = 1024;

    /// <summary>The maximum value size in bytes. Every change copies the whole value to every replica.</summary>
    public const int ValueBytes = 1024 * 1024;

    /// <summary>The maximum media type length in bytes. It is stored with every value.</summary>
    public const int ContentTypeBytes = 256;

    /// <summary>The maximum time to live: 100 years, so that the expiry is always a valid date.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromDays(36_500);

    /// <summary>The maximum number of earlier revisions per key. Every change rewrites them all.</summary>
    public const int HistoryRevisions = 1000;

    /// <summary>The maximum number of history policies. Every change is matched against their prefixes.</summary>
    public const int HistoryPolicies = 256;

    /// <summary>
    /// How long a deleted key keeps its history if its policy sets no age, so that it is erased eventually.
    /// </summary>
    public static readonly TimeSpan DeletedHistoryAge = TimeSpan.FromDays(30);

    /// <summary>
    /// The number of operation ids that a key's entry keeps to recognize retries. Every Paxos accept carries them all.
    /// The replicas remember older ids of a busy key for a while (rules R70 and R125).
    /// </summary>
    public const int AppliedChanges = 16;

    /// <summary>
    /// The maximum number of changes in one Paxos accept. The entry must keep the ids of all of them, to recognize
    /// their retries (rule R13).
    /// </summary>
    public const int BatchChanges = AppliedChanges;

    /// <summary>
    /// The most keys in a small transaction. Each key takes one Paxos accept to lock and one to release.
    /// </summary>
    internal const int SmallTransactionKeys = 128;

    /// <summary>
    /// The maximum number of keys in a transaction. Transactions with more than <see cref="SmallTransactionKeys"/> keys
    /// take turns at their node.
    /// </summary>
    public const int LargeTransactionKeys = 1000;

    /// <summary>The maximum value bytes that one transaction writes. They are committed as one record.</summary>
    public const int TransactionBytes = 4 * ValueBytes;

    /// <summary>
    /// Longest commit record of a transaction, in bytes: the values, the longest keys and media types, and their ids.
    /// </summary>
    internal const int RecordBytes = 6 * ValueBytes;

    /// <summary>
    /// The maximum number of operations queued at one key's proposer. Further ones are rejected as not applied.
    /// </summary>
    public const int ProposerQueue = 4096;

    /// <summary>
    /// The maximum number of operations queued at all proposers of a process. Further ones are rejected as not applied.
    /// </summary>
    public const int WaitingOperations = 65_536;

    /// <summary>
    /// The maximum bytes of operations queued at all proposers of a process; the same as for a replica's queue.
    /// </summary>
    public const long WaitingBytes = 128 * 1024 * 1024;

    /// <summary>
    /// The maximum number of requests queued for a replica's disk writer. Further ones are rejected as not applied.
    /// </summary>
    public const int ReplicaQueue = 65_536;

    /// <summary>
    /// The maximum bytes queued for a replica's disk writer. A count alone would not bound memory, because values
    /// differ in size by a factor of a thousand.
    /// </summary>
    public const long ReplicaQueueBytes = 128 * 1024 * 1024;

    /// <summary>
    /// Upper bound on the bytes of entries in one disk commit, which limits how long its first request waits.
    /// </summary>
    public const long CommitBytes = 16 * 1024 * 1024;

    /// <summary>
    /// The default memory budget, in bytes, for the proposers and values of the keys in use at a node.
    /// </summary>
    public const long IdleProposerBytes = 64 * 1024 * 1024;

    /// <summary>
    /// How many promised ballots a node remembers for evicted proposers, so that the next write of such a key can skip
    /// the prepare round. Each takes about 30 bytes. The newest half is kept, the rest as long as there is room.
    /// </summary>
    public const int ParkedTerms = 1_000_000;

    /// <summary>The number of keys for which a node without grains tracks whether it is their only writer.</summary>
    internal const int SoleWriterKeys = 4096;

    /// <summary>
    /// The maximum number of requests awaiting one peer's replies. Further ones count as not delivered.
    /// </summary>
    public const int PeerQueue = 65_536;

    /// <summary>
    /// The maximum size of a frame on a peer stream, in bytes, not counting a transaction's commit record. A frame is
    /// closed after 1 MiB, but its last message may be a page of the longest keys.
    /// </summary>
    public const int FrameBytes = 4 * 1024 * 1024;

    /// <summary>
    /// Longest frame on a peer stream, in bytes, including the largest commit record of a transaction.
    /// </summary>
    internal const int LongestFrame = FrameBytes - ValueBytes + RecordBytes;

    /// <summary>
    /// The maximum bytes of replies queued on all peer streams together. Further replies are dropped, and their
    /// requests retried. A peer that catches up asks for 16 values at a time.
    /// </summary>
    public const long PeerReplyBytes = 64 * 1024 * 1024;

    /// <summary>
    /// The maximum number of connections on the peer port. Beyond it, the one that has been idle longest is closed. A
    /// peer uses two or three.
    /// </summary>
    public const int PeerConnections = 256;

    /// <summary>The maximum number of keys in one page of a listing.</summary>
    public const int PageKeys = 1000;

    /// <summary>
    /// Bytes of values after which a page of a listing ends. Without this limit, a page could reach 1 GiB.
    /// </summary>
    public const int PageBytes = 4 * 1024 * 1024;

    /// <summary>
    /// The default limit on open watches at one node. Each may hold a value in memory while its client is slow to read.
    /// </summary>
    internal const int DefaultWatchers = 10_000;

    /// <summary>
    /// The maximum revision floor that a clear may set; new keys get revisions above that floor. JSON readers that use
    /// doubles are exact up to this number, and it leaves room for more changes than any key will have.
    /// </summary>
    public const long RevisionFloor = 1L << 53;

    /// <summary>
    /// The maximum configuration epoch. Replacing a disk uses two epochs, and ballots have 31 bits for it (rule R44).
    /// </summary>
    public const int LastConfiguration = 1 << 30;

    /// <summary>
    /// How many voter configurations a node may have missed: enough for 500 replaced disks. Without this limit, a
    /// forged peer message could raise the epoch so high that no disk could be replaced again.
    /// </summary>
    public const int MissedConfigurations = 1000;

    /// <summary>The maximum number of voting nodes in one configuration of the cluster.</summary>
    public const int Voters = 7;

    /// <summary>
    /// The highest boot number that a disk may report. In a ballot, 32 bits of that number count how often the node has
    /// started on the disk, and the higher bits hold the configuration epoch in which the disk joined (rule R44).
    /// </summary>
    public const long LastBoot = (1L << 48) - 1;

    /// <summary>
    /// The maximum change number of a replica: enough for a million changes per second for 2,000 years.
    /// </summary>
    public const long LastChange = (1L << 56) - 1;

    /// <summary>
    /// How far a stored timestamp may be ahead of the cluster's clock before it counts as wrong. Nodes know that clock
    /// only within the round trip of a ping, and their reading may be a second or two old.
    /// </summary>
    internal const long ClockLeadMilliseconds = 5000;
}
