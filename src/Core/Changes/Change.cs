namespace OrleansKv;

/// <summary>One change of one key, as a client requested it.</summary>
internal sealed record Change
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
    /// A hash of the client's request. A request with the same id but a different hash is rejected. 0: not checked.
    /// </summary>
    public uint Fingerprint { get; init; }

    /// <summary>The operation to perform, such as a write or an increment.</summary>
    public ChangeKind Kind { get; init; }

    /// <summary>The number that an increment adds.</summary>
    public long By { get; init; }

    /// <summary>
    /// When the key expires; none: never. A change that computes a value, such as an increment, applies this expiry
    /// only when it creates the key.
    /// </summary>
    public UnixTime Expiry { get; init; }

    /// <summary>
    /// How long until the key expires. The node that proposes the change sets <see cref="Expiry"/> from it, by the
    /// clocks of a majority (rule R47). If zero, the expiry is used as given.
    /// </summary>
    public TimeSpan TimeToLive { get; init; }

    /// <summary>For a push, how long its job is hidden from workers. Zero for every other change.</summary>
    public TimeSpan Delay { get; init; }

    /// <summary>
    /// How long before this attempt the first one was sent, by the client's monotonic clock. Zero if this is the first
    /// attempt, or if the client reports no age.
    /// </summary>
    public TimeSpan RepeatAge { get; init; }

    /// <summary>
    /// When a node received the first attempt, as it told the client; none if the client did not say.
    /// </summary>
    internal UnixTime FirstReceived { get; init; }

    /// <summary>
    /// A lower bound for the time at which the first attempt of this change was sent, by the clocks of a majority (rule
    /// R60). The receiving node derives it from <see cref="RepeatAge"/> and <see cref="FirstReceived"/>. None: the
    /// change is not known to be a retry.
    /// </summary>
    public UnixTime FirstSentAfter { get; init; }

    /// <summary>
    /// Whether the result is also stored in a receipt key, so that a repeat is recognized whatever happens to the key
    /// (rule R180). The receiving node sees to that, so the flag is not forwarded.
    /// </summary>
    internal bool KeepsReceipt { get; init; }

    /// <summary>The limits and hints that the engine adds to the client's request. Clients cannot set them.</summary>
    internal ChangeOptions Options { get; init; } = ChangeOptions.None;

    /// <summary>
    /// Whether the change is treated as a retry, because another attempt of it may have been applied. Also true for a
    /// delayed first attempt, once its retry is found in the retry log (rule R105). False for a retry that states no
    /// age, unless the log lists the change.
    /// </summary>
    internal bool IsRetry => !FirstSentAfter.IsNone;

    /// <summary>
    /// The <see cref="FirstSentAfter"/> of a retry whose first attempt may have been sent at any time in the past.
    /// </summary>
    internal static UnixTime SentLongAgo => new(1);

    /// <summary>Whether the change removes the key's value.</summary>
    public bool IsDelete => OperationTable.Find(Kind, Value is not null) is { Deletes: true };

    internal OperationInfo Operation => OperationTable.Find(Kind, Value is not null)
        ?? throw new InvalidOperationException($"The kind {Kind} is unknown.");

    /// <summary>Computes the <see cref="Fingerprint"/> for a change whose id comes from a client.</summary>
    internal uint HashOfRequest() => IdempotencyKeys.Fingerprint(
        Condition, Value, Expiry.Add(TimeToLive).Milliseconds, Kind, By + Delay.WholeMilliseconds());

    /// <summary>This change with an absolute expiry.</summary>
    /// <param name="start">The time from which the time to live counts.</param>
    internal Change ExpiringFrom(UnixTime start) =>
        TimeToLive == TimeSpan.Zero ? this : this with { Expiry = start.Add(TimeToLive), TimeToLive = TimeSpan.Zero };

    /// <summary>Returns the change with a limit, in bytes, on the length of the value after an append.</summary>
    internal Change LimitedTo(long maxLength) => this with { Options = Options with { MaxLength = maxLength } };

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
