namespace OrleansKv;

/// <summary>The revisions that a key has kept. All of them were committed, and none between them is missing.</summary>
/// <param name="Revisions">
/// Newest first, beginning with the current one, which may be a deletion. Empty if nothing is known of the key.
/// </param>
/// <param name="Cut">Why nothing older is kept.</param>
public sealed record KeyHistory(IReadOnlyList<KeyRevision> Revisions, HistoryCut Cut)
{
    /// <summary>The stored size of the revisions before the current one, without compression.</summary>
    public long Bytes { get; init; }

    /// <summary>Whether earlier revisions are stored, including those that are hidden until they are trimmed.</summary>
    internal bool HasStoredPast { get; init; }

    /// <summary>The time of the read by the clocks of the nodes; null if the node does not say.</summary>
    internal DateTimeOffset? StoreTime { get; init; }

    /// <summary>Whether some stored revisions were left out because the policy no longer keeps them.</summary>
    internal bool HasHiddenPast { get; init; }

    /// <summary>The history in the binary encoding of backups; empty if the key has none.</summary>
    internal ReadOnlyMemory<byte> Encoded { get; init; }

    /// <summary>Finds a revision by its number.</summary>
    /// <returns>Null if it is not kept, or the key never had it.</returns>
    public KeyRevision? Find(long revision) => Revisions.FirstOrDefault(kept => kept.Revision == revision);
}

/// <summary>One revision in a key's history: the state of the key after one change.</summary>
/// <param name="Revision">The revision that the change gave the key.</param>
/// <param name="Kind">What the change did.</param>
/// <param name="Time">
/// When the change was made, by the cluster's clocks; null if not recorded. It is never earlier than the previous
/// revision's time, unless that came from a wrong clock.
/// </param>
/// <param name="Value">Set for a put.</param>
/// <param name="ExpiresAt">When the value was due to expire; null: never.</param>
public sealed record KeyRevision(
    long Revision, RevisionKind Kind, DateTimeOffset? Time, Value? Value = null, DateTimeOffset? ExpiresAt = null);

/// <summary>What a change did to its key. The numbers are stored, and sent between processes.</summary>
public enum RevisionKind
{
    /// <summary>A value was written, incremented, appended to or touched.</summary>
    Put = 0,

    /// <summary>The key was deleted.</summary>
    Delete = 1,

    /// <summary>The key expired.</summary>
    Expire = 2,
}

/// <summary>Why a history has no older revisions. The numbers are part of the disk and wire formats.</summary>
public enum HistoryCut
{
    /// <summary>
    /// Nothing was dropped: the oldest revision created the key. A key of the same name that was deleted long before
    /// leaves no trace.
    /// </summary>
    None = 0,

    /// <summary>No policy covered the key when the earlier revisions were replaced, or none covers it now.</summary>
    NoPolicy = 1,

    /// <summary>The policy's limit on the number of revisions was reached.</summary>
    Count = 2,

    /// <summary>The earlier revisions are older than the policy allows.</summary>
    Age = 3,

    /// <summary>The policy allows more, but a key holds at most 1 MiB with its value and its history.</summary>
    Size = 4,

    /// <summary>The earlier revisions were purged.</summary>
    Purge = 5,

    /// <summary>The key was deleted by a getdel or a take, which kept no value before release 2.0.</summary>
    Taken = 6,

    /// <summary>The key was deleted while the disks were full.</summary>
    FullDisk = 7,
}
