namespace OrleansKv;

/// <summary>One change of one key, as a client requested it.</summary>
public sealed partial record Change
{
    /// <summary>
    /// Creates a put, or a delete if the value is null. Set <see cref="Kind"/> for any other operation.
    /// </summary>
    public Change(OperationId id, Value? value, Condition condition) => (Id, Value, Condition) = (id, value, condition);

    /// <summary>Identifies the change, so that a retry is recognized.</summary>
    public OperationId Id { get; init; }

    /// <summary>
    /// The value to store; a plain write of null deletes the key. For a change that computes the new value, such as an
    /// append, this is the operand, if any.
    /// </summary>
    public Value? Value { get; init; }

    /// <summary>What must be true for the change to apply.</summary>
    public Condition Condition { get; init; }

    /// <summary>
    /// A hash of the client's request: a request with the same id and another hash is refused. 0: not checked.
    /// </summary>
    public uint Fingerprint { get; init; }

    /// <summary>The operation to perform, such as a write or an increment.</summary>
    public ChangeKind Kind { get; init; }

    /// <summary>
    /// The number that an increment adds. For a change that makes the value longer, the maximum length of the result;
    /// 0: <see cref="Limits.ValueBytes"/>.
    /// </summary>
    public long By { get; init; }

    /// <summary>
    /// When the key expires; none: never. A change that computes a value, such as an increment, applies this expiry
    /// only when it creates the key.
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
    /// A lower bound for the time at which the first attempt of this change was sent, by the clocks of a majority (rule
    /// R60). The receiving node derives it from <see cref="RepeatAge"/>, or from the time at which a node received that
    /// attempt. None: not known.
    /// </summary>
    public UnixTime FirstSentAfter { get; init; }

    // Stage 1: the request. The engine sets these before the change reaches the replica.

    /// <summary>
    /// The most bytes that the value may have after an append; 0: <see cref="Limits.ValueBytes"/>. The limit is stored
    /// in <see cref="By"/>, because that field carries it between nodes.
    /// </summary>
    internal long MaxLength { get => By; init => By = value; }

    /// <summary>
    /// Whether the change is one of many, as in an import, so that its key is unlikely to change again soon. The owner
    /// then activates no grain for the key, and caches no new proposer.
    /// </summary>
    internal bool IsBulk { get; init; }

    /// <summary>
    /// Why the change discards the history of its key; none if it keeps the history (rule R135). The proposing node
    /// also sets this, for a delete on full disks.
    /// </summary>
    internal HistoryCut DropsHistory { get; init; }

    /// <summary>Whether the change restores a key from a backup (rule R138).</summary>
    internal bool IsRestore { get; init; }

    /// <summary>The encoded history that a backup has for the key (rule R138); empty: none.</summary>
    internal ReadOnlyMemory<byte> SavedHistory { get; init; }

    /// <summary>The target revision of a <see cref="RaiseTombstone"/> request; 0 in any other change.</summary>
    internal long TombstoneFloor { get; private init; }

    /// <summary>Whether the change is the delete of an expired value: see <see cref="Expire"/>.</summary>
    internal bool IsExpiry { get; private init; }

    // Stage 2: routing. The node that received the request sets these for each dispatch.

    /// <summary>
    /// Limits the ballots and the clear epoch under which the key's owner may apply this change, so that the sending
    /// node can revoke it if no answer comes (rule R68); null: no limit.
    /// </summary>
    internal Fence? Fence { get; init; }

    /// <summary>
    /// Whether a node other than the key's owner proposes this change, to save a hop. If the key is contended, that
    /// node forwards the change instead (rule R110).
    /// </summary>
    internal bool BypassesOwner { get; init; }

    // Stage 3: proposing. The node that proposes the change sets these, and they are never forwarded.

    /// <summary>
    /// An upper bound for the time at which this attempt was sent, by the clocks of a majority. The entry records it
    /// with the id, to judge later retries (rule R60). None: not recorded. <c>RetryChecks</c> in Consensus compares all
    /// such times.
    /// </summary>
    internal UnixTime LastSentBy { get; init; }

    /// <summary>The time against which the current value's expiry is checked (rule R19). None: not checked.</summary>
    internal UnixTime ProposedAt { get; init; }

    /// <summary>The history policy of the key (rule R131); null: not looked up, or the cluster never had one.</summary>
    internal HistoryRule? Policy { get; init; }

    /// <summary>The version of the retry log in which the change was looked up (rule R105); null: it was not.</summary>
    internal LogVersion? Log { get; init; }

    /// <summary>The revision up to which no attempt of this retry was applied (rule R108); 0: not known.</summary>
    internal long AbsentUpTo { get; init; }

    // The remaining members hold no state.

    /// <summary>
    /// Whether the change is treated as a retry, because another attempt of it may have been applied. Also true for a
    /// delayed first attempt, once its retry is found in the retry log (rule R105). False for a retry that states no
    /// age, unless the log lists the change.
    /// </summary>
    internal bool IsRetry => !FirstSentAfter.IsNone;

    /// <summary>
    /// Whether this request only asks for the outcome of a change: see <see cref="ToOutcomeLookup"/>.
    /// </summary>
    internal bool IsOutcomeLookup => Fence is { IsClosing: true };

    /// <summary>Why the key loses its history, if it does. A get-and-delete always discards the history.</summary>
    internal HistoryCut HistoryLoss => Kind == ChangeKind.GetAndDelete ? HistoryCut.Taken : DropsHistory;

    /// <summary>Whether the change drops or restores a history.</summary>
    internal bool ConcernsHistory => DropsHistory != HistoryCut.None || IsRestore || !SavedHistory.IsEmpty;

    /// <summary>
    /// The <see cref="FirstSentAfter"/> of a retry whose first attempt may have been sent at any time in the past.
    /// </summary>
    internal static UnixTime SentLongAgo => new(1);

    /// <summary>Whether the change removes the key's value.</summary>
    public bool IsDelete => OperationTable.Find(Kind, Value is not null) is { Deletes: true };

    internal OperationInfo Operation => OperationTable.Find(Kind, Value is not null)
        ?? throw new InvalidOperationException($"The kind {Kind} is unknown.");

    /// <summary>
    /// Whether the change reads or keeps the key's current value, which therefore must not have expired (rule R19).
    /// </summary>
    internal bool BuildsOnValue => Kind != ChangeKind.Write || Condition.Tag is not null;

    /// <summary>Computes the <see cref="Fingerprint"/> for a change whose id comes from a client.</summary>
    internal uint HashOfRequest() =>
        IdempotencyKeys.Fingerprint(Condition, Value, Expiry.Add(TimeToLive).Milliseconds, Kind, By);

    /// <summary>
    /// Returns the change with a wait at this node added to its <see cref="RepeatAge"/>, unless that is zero.
    /// </summary>
    internal Change After(TimeSpan wait) =>
        RepeatAge == TimeSpan.Zero ? this : this with { RepeatAge = RepeatAge + wait };

    /// <summary>This change with an absolute expiry.</summary>
    /// <param name="start">The time from which the time to live counts.</param>
    internal Change ExpiringFrom(UnixTime start) =>
        TimeToLive == TimeSpan.Zero ? this : this with { Expiry = start.Add(TimeToLive), TimeToLive = TimeSpan.Zero };

    /// <summary>
    /// Creates the request that asks what became of this change, and keeps it from being applied later (rule R69).
    /// Between nodes the request is encoded as a delete, which its closing fence never admits.
    /// </summary>
    internal Change ToOutcomeLookup(Fence closing) =>
        Delete(Id, revision: 0) with { Fingerprint = Fingerprint, Fence = closing };

    /// <summary>
    /// Creates the request that raises the revision of a tombstone to a floor, so that the key's next value gets a
    /// higher one (rule R116). The request changes no value, and is never forwarded.
    /// </summary>
    internal static Change RaiseTombstone(OperationId id, long floor) =>
        Delete(id, revision: 0) with { TombstoneFloor = floor, IsBulk = true };

    /// <summary>
    /// Creates the delete of an expired value, which applies only to a value with exactly this expiry (rule R25). The
    /// tombstone keeps the expiry, by which a watcher distinguishes expiry from deletion. The request must never be
    /// forwarded, because a peer would take it for a plain delete.
    /// </summary>
    /// <param name="overdue">An expiry that the clocks of a majority have passed.</param>
    internal static Change Expire(OperationId id, UnixTime overdue) =>
        Delete(id) with { Expiry = overdue, IsExpiry = true, IsBulk = true };

    /// <summary>Stores a value.</summary>
    public static Change Set(
        OperationId id, Value value, Condition condition = default, long expiresAt = 0) =>
        new(id, value, condition) { Expiry = new(expiresAt) };

    /// <summary>
    /// Creates a delete. Its condition fails if the key is absent, so the result says whether the key existed.
    /// </summary>
    public static Change Delete(OperationId id, long? revision = null) =>
        new(id, null, revision is { } r ? Condition.At(r) : Condition.Exists);

    /// <summary>Adds to the current integer; a key without a value counts from 0.</summary>
    public static Change Increment(
        OperationId id, long by, Condition condition = default, long expiresAt = 0) =>
        new(id, null, condition) { Kind = ChangeKind.Increment, By = by, Expiry = new(expiresAt) };

    /// <summary>Creates a change of only the key's expiry. Its condition fails if the key is absent.</summary>
    public static Change Touch(OperationId id, long expiresAt, long? revision = null) =>
        Delete(id, revision) with { Kind = ChangeKind.Touch, Expiry = new(expiresAt) };
}
