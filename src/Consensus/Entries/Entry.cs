namespace OrleansKv.Consensus;

/// <summary>The replicated state of one key: its value, revision, expiry and recent changes.</summary>
/// <param name="Epoch">
/// The clear epoch under which it was written; under a later one it reads as absent (rule R23).
/// </param>
/// <param name="Revision">
/// Increases with every change of the key, also across deletion and clear. Locking does not change it. Used as the
/// ETag.
/// </param>
/// <param name="Value">Null: a tombstone.</param>
/// <param name="ExpiresAt">
/// Unix milliseconds; 0: never. A tombstone with an expiry is an expired key, one without it a deleted key (rule R26).
/// </param>
/// <param name="Since">Every change with a revision above this one has its id in <paramref name="Applied"/>.</param>
/// <param name="Applied">The last changes, oldest first, at most <see cref="Limits.AppliedChanges"/>.</param>
internal sealed record Entry(
    long Epoch,
    long Revision,
    Value? Value,
    long ExpiresAt,
    long Since,
    AppliedChanges Applied)
{
    /// <summary>
    /// The byte budget for an entry's value, recent changes and history together: the largest value, plus room for the
    /// operation ids. With this limit, keeping earlier values never makes a message or a record much longer (rules R18
    /// and R130).
    /// </summary>
    internal const int MaxBytes = Limits.ValueBytes + 2048;

    /// <summary>
    /// How far back the operation ids in <see cref="Applied"/> are complete, in Unix milliseconds: every change that
    /// was sent later and applied is there (rule R60). 0: no id was dropped since the cluster records times.
    /// <see cref="RetryChecks"/> has an example.
    /// </summary>
    public long SinceTime { get; init; }

    /// <summary>
    /// The oldest revision of the retry log that is sure to list every retry applied to this entry (rule R105); 0 if
    /// none was applied.
    /// </summary>
    public long LogRevision { get; init; }

    /// <summary>The key's transaction lock, if any. Only its holder may change the key (rules R89 to R102).</summary>
    public KeyLock? Lock { get; init; }

    /// <summary>The key's history; null if no policy covered the key at its last change (rule R130).</summary>
    public EntryHistory? History { get; init; }

    /// <summary>Whether the entry's history holds any earlier revisions.</summary>
    public bool HasPast => History is { Past.Count: > 0 };

    public bool IsTombstone => Value is null;

    /// <summary>
    /// Whether this is a tombstone that holds no data. A locked tombstone may stand for a committed value (rule R98),
    /// and one with a history still holds earlier values.
    /// </summary>
    public bool IsVacant => IsTombstone && Lock is null && !HasPast;

    /// <summary>
    /// Whether the key is deleted and unlocked, but keeps a history. Ordinary listings skip it (rule R64).
    /// </summary>
    public bool IsOnlyHistory => IsTombstone && Lock is null && HasPast;

    /// <summary>
    /// Whether this tombstone was written by a read or a lock of a key without an entry, and not by a delete.
    /// </summary>
    public bool IsBlank => IsTombstone && Applied.Count == 0;

    /// <summary>
    /// The highest revision that a client may have seen. For a locked entry, this allows for writes that its
    /// transaction has committed but not yet stored here (rule R99).
    /// </summary>
    public long HighestRevision => Lock is null ? Revision : Revision + Lock.Span;

    /// <summary>The revision as clients see it: null if the key has no value.</summary>
    public long? RevisionOfValue => IsTombstone ? null : Revision;

    /// <summary>The entry's approximate size: its value, the results of its last changes, and its history.</summary>
    public int Bytes => (Value?.Bytes.Length ?? 0) + Applied.Bytes + (History?.Past.Bytes ?? 0);

    /// <summary>Whether the key has expired, rather than being deleted by a client.</summary>
    public bool IsExpiry => IsTombstone && ExpiresAt != 0;

    /// <summary>
    /// The initial state of a key without an entry. It has no record of changes up to the base revision (rule R14).
    /// </summary>
    public static Entry Unwritten(long epoch, long baseRevision) =>
        new(epoch, baseRevision, null, 0, baseRevision, []);

    /// <summary>Whether this is the starting state from <see cref="Unwritten"/>, which no accept has written.</summary>
    public bool IsUnwritten => IsTombstone && Revision == Since && Applied.Count == 0;

    /// <summary>
    /// Whether the key's tombstone may have been erased between an earlier entry and this one (rule R119). The sign is
    /// that <see cref="Since"/> has risen although this entry has dropped no id, so it began from an absent key. The
    /// earlier entry may be a value that followed the tombstone without being chosen.
    /// </summary>
    public bool FollowsErased(Entry? earlier) =>
        earlier is { IsBlank: false } && earlier.Epoch == Epoch && Since > earlier.Since
        && (Applied.Count < Limits.AppliedChanges || (SinceTime == 0 && Applied.LatestTime != 0));

    public bool IsOverdue(long unixMilliseconds) =>
        !IsTombstone && ExpiresAt != 0 && ExpiresAt <= unixMilliseconds;

    /// <summary>The revision and the time after which the entry has the id of every applied change.</summary>
    internal IdHorizon Horizon => new(Since, new(SinceTime));

    /// <summary>
    /// Returns the entry without its earlier revisions. A transaction needs only the policy, and the histories of a
    /// thousand keys could take a gigabyte.
    /// </summary>
    public Entry WithoutPast() => HasPast ? this with { History = History! with { Past = PastRevisions.None } } : this;

    public AppliedChange? Find(OperationId id) => Applied.Find(id);
}
