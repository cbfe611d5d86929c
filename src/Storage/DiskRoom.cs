namespace OrleansKv.Storage;

/// <summary>How close a store is to running out of space, which determines the writes that it refuses.</summary>
internal enum DiskRoom
{
    /// <summary>There is enough free space for all writes.</summary>
    Ample,

    /// <summary>Free space is down to the reserve: this node reports that, and clients' values are refused.</summary>
    Low,

    /// <summary>A quarter of the reserved disk space is used: the acceptor itself refuses new values too.</summary>
    Full,

    /// <summary>
    /// Three quarters of the reserved disk space are used: the acceptor refuses deletes too, until compaction has made
    /// room. The rest is kept for compaction, clears and Paxos promises.
    /// </summary>
    Exhausted,
}
