namespace OrleansKv;

/// <summary>One change of one key, as a client requested it.</summary>
public sealed partial record Change
{
    /// <summary>A write; the other properties make it any other change.</summary>
    public Change(OperationId id, Value? value, Condition condition) => (Id, Value, Condition) = (id, value, condition);

    /// <summary>Identifies the change, so that a retry is recognized.</summary>
    public OperationId Id { get; init; }

    /// <summary>
    /// The new value; null: a write deletes the key. The other kinds compute the value from the current one, and from
    /// this one if they take any.
    /// </summary>
    public Value? Value { get; init; }

    /// <summary>What must be true for the change to apply.</summary>
    public Condition Condition { get; init; }

    /// <summary>
    /// A hash of the client's request: a request with the same id and another hash is refused. 0: not checked.
    /// </summary>
    public uint Fingerprint { get; init; }

    /// <summary>What it does.</summary>
    public ChangeKind Kind { get; init; }

    /// <summary>
    /// The number that an increment adds. For a change that makes the value longer, the maximum length of the result;
    /// 0: <see cref="Limits.ValueBytes"/>.
    /// </summary>
    public long By { get; init; }

    /// <summary>
    /// From when the key is overdue; none: never. A change that computes a value sets it only if it creates the key.
    /// </summary>
    public UnixTime Expiry { get; init; }

    /// <summary>
    /// How long until the key expires. The node that proposes the change sets <see cref="Expiry"/> from it, by the
    /// clocks of a majority (rule R47). Zero: the expiry is as given.
    /// </summary>
    public TimeSpan TimeToLive { get; init; }

    /// <summary>
    /// How long ago the first attempt was sent, by the monotonic clock of the client. Zero: this is the
    /// first attempt, or the client does not say.
    /// </summary>
    public TimeSpan RepeatAge { get; init; }

    /// <summary>
    /// Its first attempt was sent after this time, by the clocks of a majority (rule R60). The node that receives it
    /// sets this, from the age or from the time at which a node received that attempt. None: not known.
    /// </summary>
    public UnixTime FirstSentAfter { get; init; }

    /// <summary>It had been sent by this time, by the clocks of a majority (rule R60). None: not recorded.</summary>
    internal UnixTime LastSentBy { get; init; }

    /// <summary>It does not build on a value that is overdue by this time (rule R19). None: not checked.</summary>
    internal UnixTime ProposedAt { get; init; }

    /// <summary>Where this dispatch may be applied (rule R68); null: anywhere.</summary>
    internal Fence? Fence { get; init; }

    /// <summary>The version of the retry log in which it was looked up (rule R105); null: it was not.</summary>
    internal LogVersion? Log { get; init; }

    /// <summary>No attempt of this retry was applied at a revision up to this one (rule R108); 0: not known.</summary>
    internal long AbsentUpTo { get; init; }

    /// <summary>Its node does not own the key, and leaves the change to the owner if it meets another (R110).</summary>
    internal bool BypassesOwner { get; init; }

    /// <summary>Whether another attempt of it may have been applied, as its client or the retry log says.</summary>
    internal bool IsRetry => !FirstSentAfter.IsNone;

    /// <summary>
    /// It is one of many, as in an import, and its key is unlikely to change again soon. A hint: if the key is new, or
    /// is deleted while idle, its owner does not keep a proposer for it.
    /// </summary>
    internal bool IsBulk { get; init; }

    /// <summary>
    /// If not 0, it only raises the revision of a tombstone to this number (rule R116). It is never forwarded.
    /// </summary>
    internal long TombstoneFloor { get; init; }

    /// <summary>The policy of its key, which the node that proposes it sets (rule R131); null: not looked up.</summary>
    internal HistoryRule? Policy { get; init; }

    /// <summary>If not none, it drops the history of its key, for this reason (rule R135).</summary>
    internal HistoryCut DropsHistory { get; init; }

    /// <summary><see cref="DropsHistory"/>, which a getdel need not say.</summary>
    internal HistoryCut HistoryLoss => Kind == ChangeKind.GetAndDelete ? HistoryCut.Taken : DropsHistory;

    /// <summary>It restores a key from a backup (rule R138).</summary>
    internal bool IsRestore { get; init; }

    /// <summary>The encoded history that a backup has for the key (rule R138); empty: none.</summary>
    internal ReadOnlyMemory<byte> SavedHistory { get; init; }

    /// <summary>Whether it drops or restores a history.</summary>
    internal bool ConcernsHistory => DropsHistory != HistoryCut.None || IsRestore || !SavedHistory.IsEmpty;

    /// <summary>A <see cref="FirstSentAfter"/> that says no more than that it was long ago.</summary>
    internal static UnixTime SentLongAgo => new(1);

    /// <summary>Whether it removes the value.</summary>
    public bool IsDelete => OperationTable.Find(Kind, Value is not null) is { Deletes: true };

    internal OperationInfo Operation => OperationTable.Find(Kind, Value is not null)
        ?? throw new InvalidOperationException($"The kind {Kind} is unknown.");

    /// <summary>Whether it depends on the bytes of the current value, or keeps them (rule R19).</summary>
    internal bool BuildsOnValue => Kind != ChangeKind.Write || Condition.Tag is not null;

    /// <summary>The <see cref="Fingerprint"/> that it has if its id is from a client.</summary>
    internal uint HashOfRequest() =>
        IdempotencyKeys.Fingerprint(Condition, Value, Expiry.Add(TimeToLive).Milliseconds, Kind, By);

    /// <summary>This change after it has waited in this node: a retry is that much older.</summary>
    internal Change After(TimeSpan wait) =>
        RepeatAge == TimeSpan.Zero ? this : this with { RepeatAge = RepeatAge + wait };

    /// <summary>This change with an absolute expiry.</summary>
    /// <param name="start">The time from which the time to live counts.</param>
    internal Change ExpiringFrom(UnixTime start) =>
        TimeToLive == TimeSpan.Zero ? this : this with { Expiry = start.Add(TimeToLive), TimeToLive = TimeSpan.Zero };

    /// <summary>Stores a value.</summary>
    public static Change Set(
        OperationId id, Value value, Condition condition = default, long expiresAt = 0) =>
        new(id, value, condition) { Expiry = new(expiresAt) };

    /// <summary>
    /// Deletes the key. Without a value the condition fails, so the result says whether the key existed.
    /// </summary>
    public static Change Delete(OperationId id, long? revision = null) =>
        new(id, null, revision is { } r ? Condition.At(r) : Condition.Exists);

    /// <summary>Adds to the current integer; a key without a value counts from 0.</summary>
    public static Change Increment(
        OperationId id, long by, Condition condition = default, long expiresAt = 0) =>
        new(id, null, condition) { Kind = ChangeKind.Increment, By = by, Expiry = new(expiresAt) };

    /// <summary>Changes the expiry and nothing else; without a value the condition fails.</summary>
    public static Change Touch(OperationId id, long expiresAt, long? revision = null) =>
        Delete(id, revision) with { Kind = ChangeKind.Touch, Expiry = new(expiresAt) };
}
