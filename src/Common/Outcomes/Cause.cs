namespace OrleansKv;

/// <summary>
/// The code that tells apart those <see cref="Outcome"/>s of one case that a node handles differently. Peers send the
/// numbers, so they must not change (src/Consensus/Codec/FORMAT.md).
/// </summary>
internal enum Cause : byte
{
    /// <summary>The case says all that a node needs to know.</summary>
    None = 0,

    /// <summary>Not applied: the key is locked, so the change stays in the queue of its proposer (rule R95).</summary>
    Locked = 1,

    /// <summary>Not applied: the change or transaction waited for a lock until its deadline.</summary>
    LockedTooLong = 2,

    /// <summary>
    /// Not applied: the node's copy of the retry log is too old to tell whether the change was retried (rule R105).
    /// </summary>
    RetryLogIsBehind = 3,

    /// <summary>Not applied: the change is a retry, and the retry log has no room to record it (rule R104).</summary>
    RetryLogIsFull = 4,

    /// <summary>
    /// Not applied: this node does not own the key and has met contention, so it must forward the change (rule R110).
    /// </summary>
    AskOwner = 5,

    /// <summary>Not applied: the node has more work than it can finish in time, so the client must slow down.</summary>
    Overloaded = 6,

    /// <summary>Unknown: the key may have forgotten the change's id, so a retry could apply the change twice.</summary>
    Forgotten = 7,

    /// <summary>Unknown: this node forwarded the operation to the key's owner, and got no response.</summary>
    OwnerSilent = 8,

    /// <summary>Unknown: a replica that may remember an earlier attempt did not respond. A retry may find it.</summary>
    SearchUnanswered = 9,

    /// <summary>Too long: the writes of a transaction exceed the limit, rather than the values that it reads.</summary>
    TooMuchWritten = 10,

    /// <summary>Committed: an earlier attempt was applied, but its revision was not kept (rule R182).</summary>
    AnswerLost = 11,
}
