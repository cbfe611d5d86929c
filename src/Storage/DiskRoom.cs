namespace OrleansKv.Storage;

/// <summary>How much a store may still grow.</summary>
public enum DiskRoom
{
    /// <summary>There is room.</summary>
    Ample,

    /// <summary>The reserve has been reached: this node reports it, and clients' values are refused.</summary>
    Low,

    /// <summary>A quarter of the reserve is used: the acceptor refuses new values too.</summary>
    Full,

    /// <summary>
    /// Three quarters of the reserve are used: the acceptor refuses deletes too, until compaction has made room. What
    /// is left is for that, for clears and for promises.
    /// </summary>
    Exhausted,
}
