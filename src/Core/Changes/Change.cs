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

    // Stage 2: routing. The node that received the request sets these for each dispatch.

    /// <summary>The terms and the clear epoch in which this dispatch may be applied (rule R68); null: any.</summary>
    internal Fence? Fence { get; init; }

    /// <summary>
    /// Whether a node other than the key's owner proposes this change, to save a hop. If the key is contended, that
    /// node forwards the change instead (rule R110).
    /// </summary>
    internal bool BypassesOwner { get; init; }

    // Stage 3: proposing. The node that proposes the change sets these, and they are never forwarded.

    /// <summary>
    /// An upper bound for the time at which this attempt was sent, by the clocks of a majority. The entry records it
    /// with the id, to judge later retries (rule R60). None: not recorded.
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
    /// Whether another attempt of this change may have been applied, as its client or the retry log says.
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
