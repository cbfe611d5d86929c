namespace OrleansKv.Consensus;

/// <summary>The state of one key as one accept writes it.</summary>
/// <param name="Epoch">
/// The clear epoch under which it was written; under a later one it reads as absent (rule R23).
/// </param>
/// <param name="Revision">
/// Increases with every change of the key, also across deletion and clear. It is the ETag. A lock keeps it.
/// </param>
/// <param name="Value">Null: a tombstone.</param>
/// <param name="ExpiresAt">
/// Unix milliseconds; 0: never. A tombstone with an expiry is an expired key, one without it a deleted key
/// (rule R26).
/// </param>
/// <param name="Since">
/// Every change with a revision above this one has its id in <paramref name="Applied"/>.
/// </param>
/// <param name="Applied">The last changes, oldest first, at most <see cref="Limits.AppliedChanges"/>.</param>
public sealed record Entry(
    long Epoch,
    long Revision,
    Value? Value,
    long ExpiresAt,
    long Since,
    AppliedChanges Applied)
{
    /// <summary>
    /// A time in Unix milliseconds: every change that was sent after it has its id in <see cref="Applied"/> (rule R60).
    /// 0: no id was dropped since the cluster records times.
    /// </summary>
    public long SinceTime { get; init; }

    /// <summary>
    /// A revision of the retry log by which every retry that was applied to this entry had been noted (rule R105).
    /// 0: there was none.
    /// </summary>
    public long LogRevision { get; init; }

    /// <summary>While there is one, only its transaction changes the key (rules R89 to R102).</summary>
    public KeyLock? Lock { get; init; }

    /// <summary>Null if no policy covered the key at its last change (rule R130).</summary>
    public EntryHistory? History { get; init; }

    /// <summary>Whether it keeps revisions before its own.</summary>
    public bool HasPast => History is { Past.Count: > 0 };

    public bool IsTombstone => Value is null;

    /// <summary>
    /// A tombstone that holds nothing. A locked one may stand for a committed value (rule R98), and one with a past has
    /// values in its history.
    /// </summary>
    public bool IsVacant => IsTombstone && Lock is null && !HasPast;

    /// <summary>A deleted key that only a listing of histories has to find (rule R64).</summary>
    public bool IsOnlyHistory => IsTombstone && Lock is null && HasPast;

    /// <summary>A tombstone that no change has made, but the identity or a lock: it stands for no entry.</summary>
    public bool IsBlank => IsTombstone && Applied.Count == 0;

    /// <summary>For promises and floors: a locked entry may stand for a committed write (rule R99).</summary>
    public long HighestRevision => Lock is null ? Revision : Revision + Lock.Span;

    /// <summary>The revision as clients see it: null if the key has no value.</summary>
    public long? RevisionOfValue => IsTombstone ? null : Revision;

    /// <summary>About its size: its value, its last changes with the values they returned, its history.</summary>
    public int Bytes => (Value?.Bytes.Length ?? 0) + Applied.Bytes + (History?.Past.Bytes ?? 0);

    /// <summary>Whether the key has expired, rather than being deleted by a client.</summary>
    public bool IsExpiry => IsTombstone && ExpiresAt != 0;

    /// <summary>
    /// The starting state of a key without an entry: it knows nothing of changes up to the base revision (rule R14).
    /// </summary>
    public static Entry Unwritten(long epoch, long baseRevision) =>
        new(epoch, baseRevision, null, 0, baseRevision, []);

    /// <summary>It is a starting state: no accept has written it, so there is nothing that could be proven.</summary>
    public bool IsUnwritten => IsTombstone && Revision == Since && Applied.Count == 0;

    /// <summary>
    /// Whether a deletion may have been erased between an earlier entry and this one (rule R119). This one began from
    /// an absent key: a successor has a higher <see cref="Since"/> only if it has no room for more ids.
    /// </summary>
    public bool FollowsErased(Entry? earlier) =>
        earlier is { IsBlank: false } && (earlier.IsTombstone || IsBlank) && earlier.Epoch == Epoch
        && Since > earlier.Since && Applied.Count < Limits.AppliedChanges;

    public bool IsOverdue(long unixMilliseconds) =>
        !IsTombstone && ExpiresAt != 0 && ExpiresAt <= unixMilliseconds;

    /// <summary>How far back its ids reach.</summary>
    internal IdHorizon Horizon => new(Since, new(SinceTime));

    /// <summary>For a transaction, which needs only the policy: a thousand histories could take a gigabyte.</summary>
    public Entry WithoutPast() => HasPast ? this with { History = History! with { Past = PastRevisions.None } } : this;

    public AppliedChange? Find(OperationId id) => Applied.Find(id);
}
